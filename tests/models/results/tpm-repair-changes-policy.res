model walk.py tpm-repair-changes-policy
sha256 539ff880bed808ac754d04b1cbf2b5b22f7c41e563208852710b3a314983f018
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
