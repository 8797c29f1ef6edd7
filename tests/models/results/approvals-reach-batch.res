model walk.py approvals-reach-batch
sha256 6c7702c9c619a0e5e01742a6fab6c9a437ab2f5f26d2d60f02445b655052c644
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
