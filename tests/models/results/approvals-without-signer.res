model walk.py approvals-without-signer
sha256 24d94638e2010153846d6098f65ce4424e4c07a21a991bc63d14c17058a09d43
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
