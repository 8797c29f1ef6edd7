model walk.py vouched-without-network
sha256 1731f42fbae5c7172d488fe68b31f6f54de69202864b94a1fb93c22571ca50df
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
