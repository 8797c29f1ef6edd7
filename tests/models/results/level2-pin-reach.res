model walk.py level2-pin-reach
sha256 319f21a9488830de3235d29527287c1c28fcf7fb7102f48f7eab103b515278b2
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
