model walk.py key-types-without-cover
sha256 5272521102699d733806c360641697b1aca005ff4963d4d8d9a7d76c815bea8d
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
