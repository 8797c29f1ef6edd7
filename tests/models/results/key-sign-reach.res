model walk.py key-sign-reach
sha256 24d5b925359a616141aaa76adac052462242c7226565dc595ab604e6911d9d16
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
