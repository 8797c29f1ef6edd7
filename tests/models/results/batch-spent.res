model walk.py batch-spent
sha256 bd368066a8fffd9aae4c34e49353b1d1fb1b2f1e5d47778f76c357f15e0d3776
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
