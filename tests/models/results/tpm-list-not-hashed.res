model walk.py tpm-list-not-hashed
sha256 09f64dfda2117f6f16c308506499ce0c10540dfa5cca33f631860e88025ec341
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
