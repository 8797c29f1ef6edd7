model walk.py batch-standing-for-list
sha256 b597d5fab6ee6e8eaa2a26b2c5caee31193a9132c8f19b62a2c250b991d8ff07
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
