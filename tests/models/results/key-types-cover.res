model walk.py key-types-cover
sha256 51db1a53109f3d656e35cf664da67ffd60d8ceba4f4ca6884923861309c88780
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
