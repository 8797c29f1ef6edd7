model walk.py tpm-any-magic
sha256 66dbd238b558043d3c9fdf254a740a7d8ab1c45ec6d8491d2c4a77dd085d3d19
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
