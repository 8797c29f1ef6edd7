model walk.py approvals-limit-no-tpm
sha256 f5b44c4c32cb06bdb667dabea65260f7bb80bdc6abb2e45d4b9b4d9bad2f8d77
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
