model walk.py batch-other-operation-token-alone
sha256 1aa75fa9e3be8b24e4795142741046ea533a4e3372a382a0e97e5cbd16d6772f
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
