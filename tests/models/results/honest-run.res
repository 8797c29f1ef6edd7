model walk.py honest-run
sha256 89325ca0a8ff0718a94439f32e1d5e6f8cda428e78e3af1ef27e60d0fa67aef7
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
