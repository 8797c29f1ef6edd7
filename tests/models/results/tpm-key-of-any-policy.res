model walk.py tpm-key-of-any-policy
sha256 f4d39159690f692698948f213195e853b183571e51d20742430db276c3ecb352
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
