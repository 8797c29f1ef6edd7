model walk.py approval-without-stage
sha256 e45d41be90301ae200f9d21185ef626ec88784c82a0116da444d187101db9b84
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
