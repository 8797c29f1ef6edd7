model walk.py signatures-reach
sha256 610a8685614e2ab7a9ba4ea9a212df79ee838680ff25c991426f2278037727df
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
