model walk.py sealed-owner-from-a-field
sha256 21e86e91423305c7bd9f3928304bcdf50eb5437e887862776df3f6d8b7aa59bb
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
