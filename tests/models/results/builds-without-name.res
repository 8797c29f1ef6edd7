model walk.py builds-without-name
sha256 cf28e669007bcaf92d596c1469085ed07beebd1562b64b9d5fbb56ab714e599a
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
