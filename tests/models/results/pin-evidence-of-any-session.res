model walk.py pin-evidence-of-any-session
sha256 73d88eb1990a6e1c8e73c0ab2c59d32e9e8514ab41d9f8f1610fd6acfe5b9c2c
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
