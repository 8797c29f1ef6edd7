model walk.py links-off-decryption
sha256 d7dbdd83e91cc50e01b178e4cb8064fad4d2d70d4bfadba22abfa178599bedd7
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
