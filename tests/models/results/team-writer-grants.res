model walk.py team-writer-grants
sha256 f9620513b58e4d0ecbabea942e58f3a4cdab512a6473018fb7a4b462b8ea43ed
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
