model walk.py tpm-reach-successor
sha256 90886433462b838ba866ec21f58c9ce0581efef45724e4b59cea161f37bc8c4f
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
