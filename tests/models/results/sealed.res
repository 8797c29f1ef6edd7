model walk.py sealed
sha256 fe213073d58f85bea53a6dc8630b5810afa5e45980293e171cbd0ff75dfb2e8d
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
