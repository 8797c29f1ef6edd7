model walk.py batch-other-operation-unchecked
sha256 acb9b1cb600c7dca724b80dbf31110176342b73ff1258ca5e0cb0dc220b2cd69
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
