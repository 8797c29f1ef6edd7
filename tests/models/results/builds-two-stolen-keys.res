model walk.py builds-two-stolen-keys
sha256 2d5d2ca91fd2ffc6fb7936a1c938fabe531984b3859e81dbbeff2fc5f02a9034
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
