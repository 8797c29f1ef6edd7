model walk.py template-reach-routine
sha256 5d5e121a553d0dca4d14ba927332733570c308a6e3353d8e64ff4f5d46a42918
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
