model walk.py batch-other-operation-node-alone
sha256 9260d9e91fc93febd6c75d5bc9a3e435d06d1e1b21d6a910e81608485106bfc4
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
