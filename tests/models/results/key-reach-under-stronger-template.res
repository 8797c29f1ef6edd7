model walk.py key-reach-under-stronger-template
sha256 b9e30a0a0a2d403823656888d7a032d01798a12a56bd80eba43dfd6bb5bed361
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
