model walk.py tpm-reach-own-binding
sha256 1801fe5c6a9ed0ced4a9ac8f12dba086e49db2c49d5136331c7ca2afd6a0f7c6
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
