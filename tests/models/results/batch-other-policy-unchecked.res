model walk.py batch-other-policy-unchecked
sha256 cfb67c968cfa70e8ec409e5c96f26a59f772890bc507a6738d2b8fdd2de51d6d
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
