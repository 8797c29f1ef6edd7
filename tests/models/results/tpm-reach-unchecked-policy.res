model walk.py tpm-reach-unchecked-policy
sha256 36be83d9f2ddf56f3c8812dc6d0dc9da5289760f9ada8b41a0b99f717e9e17c8
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
