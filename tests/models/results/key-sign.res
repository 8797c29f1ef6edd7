model walk.py key-sign
sha256 921f02d1ddfb30d0e74c454e61a4d73935808d820aec9c2fc9e7257d0d473853
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
