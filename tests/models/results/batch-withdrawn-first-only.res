model walk.py batch-withdrawn-first-only
sha256 2a8cf6834fbac0b6244a39ba924fa3101fa31f21a301e31d9a58d85c9e6cd1cb
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
