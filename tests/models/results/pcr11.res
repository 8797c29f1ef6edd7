model walk.py pcr11
sha256 83ea040f53cef41349cb5f3d318f52b0acc5b5aef8e3646a9dc7036b017d13c8
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
