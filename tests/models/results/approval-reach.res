model walk.py approval-reach
sha256 577d90b085b5d8b0a528ef0325b621205d8224dd0f22874baf7d44150831c8af
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
