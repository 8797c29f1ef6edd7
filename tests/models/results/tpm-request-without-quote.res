model walk.py tpm-request-without-quote
sha256 0b4837eab784c7dac71e9a8632f1512e377ff46430528d362f6ad1f2797ea725
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
