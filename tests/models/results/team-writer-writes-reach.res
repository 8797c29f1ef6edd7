model walk.py team-writer-writes-reach
sha256 af87f764c9c844fdc2fc0b26ba9c6e84067c25f5bc87e0c1a32918d44421421c
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
