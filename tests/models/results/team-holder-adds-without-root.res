model walk.py team-holder-adds-without-root
sha256 752965fb19a0cfc4be0a8f9dd217557c5f5adbf3931cc7661a896467e8866324
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
