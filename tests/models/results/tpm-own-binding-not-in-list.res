model walk.py tpm-own-binding-not-in-list
sha256 7e4c866478be50a1b8e01e0866c24c3337ff06a81fc534e907f69f2f78e17a28
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
