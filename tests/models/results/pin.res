model walk.py pin
sha256 0da01ccd7bc310cac3f7dae4dbbf4a8d31f912f6f84000e418459d38dcd4910a
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
