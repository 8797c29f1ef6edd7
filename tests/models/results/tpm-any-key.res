model walk.py tpm-any-key
sha256 870062706bc4ca23027cd3aed1c39166653dad915e8333fde1d8d9b7b07028d0
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
