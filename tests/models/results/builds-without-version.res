model walk.py builds-without-version
sha256 b83103191d60669400cb3ed2d5f088941d81fdca813c4604e6897a3b437347a1
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
