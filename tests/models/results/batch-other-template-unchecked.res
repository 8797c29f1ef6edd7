model walk.py batch-other-template-unchecked
sha256 fffad33862c2e2d9c7864b652e2ff57c3c71c3aa0b67cc2751b7fcb05b00b9f2
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
