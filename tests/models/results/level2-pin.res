model walk.py level2-pin
sha256 42aaf5c006b11f2ce492a0f332613251982a51e44bb883adf6ad1b8e5d8e1581
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
