model walk.py template-reach-guarded
sha256 1c26f041469413852328e6ee762dd2b4fe1a9dc5a97a56c44725c5ea86d35ee8
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
