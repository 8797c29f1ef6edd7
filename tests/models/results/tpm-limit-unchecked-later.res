model walk.py tpm-limit-unchecked-later
sha256 ef4a61904ca5252a57ec7078a1c6f5e65b914a6c59cdac50c20df4b456d00b9b
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
