model walk.py key-under-other-operation
sha256 7a312d843249a5fa5627ea1dab6bc25b16fbda8854af4a1d3f2f825482c0cb2d
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
