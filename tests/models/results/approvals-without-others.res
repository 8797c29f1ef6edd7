model walk.py approvals-without-others
sha256 7469cca801dcecc81e8c72c6b16f71fdaec6ab22f88629f1dd9c9c9c76c678bb
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
