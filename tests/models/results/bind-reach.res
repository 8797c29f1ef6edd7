model walk.py bind-reach
sha256 6a7e3498e1ae0d2c9af3b0c9e4395fe81e807f2d296c8e5ec1f13079781d94d7
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
