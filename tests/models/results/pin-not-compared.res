model walk.py pin-not-compared
sha256 72ff2ff4f69dd5c60fd7b1cdf4d0c0855d7a1270d7de6aaffb8a60a9b17fd752
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
