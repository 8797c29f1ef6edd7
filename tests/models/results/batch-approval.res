model walk.py batch-approval
sha256 6cec5b5daef0d6039f5fddf4f65e52f1d8e505f198e10428c306931789763a45
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
