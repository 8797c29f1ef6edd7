model walk.py approvals-without-key-use
sha256 ee7c94e682f0bef562c46ace2e4bf4301ce2615cbff5255c5b07026167ffd22d
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
