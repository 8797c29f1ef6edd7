model walk.py approval-by-requester
sha256 2a62a74cf8ad82789dd01f06caba691d5ec09e89a2a6da10c50578e3e9026d40
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
