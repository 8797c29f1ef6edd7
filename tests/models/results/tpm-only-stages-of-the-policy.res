model walk.py tpm-only-stages-of-the-policy
sha256 d6764e9fc49819001cf4124397314076f63d9c3229718294dea55e3edf56c362
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
