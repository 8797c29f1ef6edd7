model walk.py tpm-list-not-hashed
sha256 53ae1d66f2881e2ef9caa279e8799e8e2695a6d2a4ab6c5ffe0c44fd4a282cf0
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
