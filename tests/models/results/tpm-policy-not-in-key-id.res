model walk.py tpm-policy-not-in-key-id
sha256 0fcbc8a57ad5ee244a1f0c4a1af4096c931c07edec16a8bda1a64d45fc5bb4e3
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
