model walk.py tpm-own-binding-not-in-list
sha256 19aa03ddd84f83006b3365d95a9806e41d8bbd3ad637e6f075e113991a7062da
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
