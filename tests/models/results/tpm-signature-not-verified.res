model walk.py tpm-signature-not-verified
sha256 92ce7b4a5ebd75d4b9227f458c8bfa889c87503b4e0cb213f743d24872ead2b2
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
