model walk.py entry-any
sha256 fe4563c7c193718158f7f23387251d5ed42d1ec6e54b00389985ef4e66b9e8ae
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
