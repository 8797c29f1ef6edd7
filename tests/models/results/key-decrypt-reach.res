model walk.py key-decrypt-reach
sha256 ee8451dbb1435da7a08ae389a1de79b6953aeff191d33287ee0bedf24a9ac406
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
