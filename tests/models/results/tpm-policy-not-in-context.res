model walk.py tpm-policy-not-in-context
sha256 e9cd2e72cb4b2dec4c47f3af9ed1780cf139f07b3ffb597141712f30d8e269a2
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
