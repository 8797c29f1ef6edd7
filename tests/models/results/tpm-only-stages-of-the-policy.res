model walk.py tpm-only-stages-of-the-policy
sha256 4745bba4a5117be3580a0d8f3802d32621116699ebcd3cd944721428dd2c52b2
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
