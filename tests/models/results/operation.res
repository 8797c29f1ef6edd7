model walk.py operation
sha256 e074cf35423ca081114c14f72058ba460ec573db60468c1e490efef67fdcc1eb
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
