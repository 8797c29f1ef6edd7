model walk.py tpm-any-magic
sha256 a197bdd30f53241b11d31abac3a2756c32c42e5894625b4c4d81fae32659b28c
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
