model walk.py chip-not-in-inventory
sha256 ab232b234a65a4bdd503534d8f7833cd419295445c0e1df1ff2fc4486100dd79
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
