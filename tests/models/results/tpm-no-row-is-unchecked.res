model walk.py tpm-no-row-is-unchecked
sha256 93cf1d594371901c5aa89d9e88a6358661b30c17ad278890f2a1dfb57fc0e6dd
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
