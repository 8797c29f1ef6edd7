model walk.py tpm-extra-data-not-compared
sha256 fb34a5a9f073f24f5ba45d9d706c82df9070eea6e49b00d15dc5c13a43707928
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
