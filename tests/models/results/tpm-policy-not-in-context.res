model walk.py tpm-policy-not-in-context
sha256 ab8199b9ba29c05928a5b887cf1289b9d4e54f1d7eff52216bf6ff5892c81cdc
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
