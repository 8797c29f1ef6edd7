model walk.py pcr11-reach
sha256 e9705a122f62d1ac8536edd8dcef342e99a9cc8ce1188e2ed5cd856bcaa19d5c
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
