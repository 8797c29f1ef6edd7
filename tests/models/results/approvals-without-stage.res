model walk.py approvals-without-stage
sha256 3ccf0cd9f4b2f3d6aad50d6663ccea05de630acbfbf61d5823f9e7a0ebe54124
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
