model walk.py approvals-without-policy
sha256 e88161c38069143074571c97e2b0b6368b6807773699be279bfad96b091d88d3
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
