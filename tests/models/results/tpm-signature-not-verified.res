model walk.py tpm-signature-not-verified
sha256 9077086067a3b798d48f8706296a9ebc187c111691a099d0b11d1e9fcd58f6da
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
