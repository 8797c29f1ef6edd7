model walk.py key-types-scheme
sha256 e288ef75f561da12dadc1f6c5b242c289f96ac1c7c1f278bdaf5310f1d41aaa9
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
