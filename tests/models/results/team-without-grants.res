model walk.py team-without-grants
sha256 c7ec7978ae45a38b98693e78839fa05a7dc3146df2684a3cfa9831a884a556f8
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
