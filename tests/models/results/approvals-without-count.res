model walk.py approvals-without-count
sha256 99b74f5b91a5907f3c07bf15c88029d0728338b028155fc9ea86f2bb433e64e0
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
