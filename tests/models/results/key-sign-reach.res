model walk.py key-sign-reach
sha256 6cd5c3a4a4c97229d4b2de740461aca5ff5806475c69c8d53ac8119f3346fb0f
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
