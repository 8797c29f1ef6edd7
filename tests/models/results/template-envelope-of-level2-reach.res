model walk.py template-envelope-of-level2-reach
sha256 7a8dd5fa1424ba6ab0a64912b93a1c8a9e205bb55d303b2809c706b5ef93c1cf
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
