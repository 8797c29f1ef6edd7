model walk.py approval-reach
sha256 095665255ede7bf54249b1614dde7f07910b82e76e0542f25e9bec08c2584021
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
