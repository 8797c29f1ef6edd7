model walk.py template-not-in-context
sha256 33f49a71eb676a063357b2566480917f7d5cebbd88ae784b02b28c33ce3d94b8
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
