model walk.py approvals-without-distinct
sha256 0089f897630a97e74103404c54b8575fb24c67eac302917144266226a34e8232
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
