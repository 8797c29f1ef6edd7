model walk.py key-cover
sha256 4a9aa41e23e5515c96ceb501333a2e1c48dd9392b1daaff265bbf8824983563c
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
