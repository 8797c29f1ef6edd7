model walk.py sealed-without-policy
sha256 d93970888a1bb76dca763c1b01df745b22cee1e7e3c63d52f1ef5b4b291ea592
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
