model walk.py tpm-any-key
sha256 dbb297a1b6212b5b21908fcc8b58ab5930b1454357c336fc4ee09b30ca42b088
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
