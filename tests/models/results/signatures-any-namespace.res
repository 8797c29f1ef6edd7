model walk.py signatures-any-namespace
sha256 af4b7f13389e2519d6f8f15012c09d2b71cdc68d09c8e0e51292c11ffbde01a9
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
