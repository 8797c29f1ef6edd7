model walk.py tpm-extra-data-not-compared
sha256 d8f6e6cb57c4d77fdc64d8e450e7e30db2675ca2b6df42cd936f42838420025c
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
