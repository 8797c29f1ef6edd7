model walk.py batch-other-owner-node-alone
sha256 8a7379b3d9f7c3db0f28770eea08ca97ce9b10ffea872877af5458391a82b845
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
