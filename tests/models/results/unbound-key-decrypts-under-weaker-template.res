model walk.py unbound-key-decrypts-under-weaker-template
sha256 4b858f6c79d50198cff52772b8a569c995e8d3824bca381e9e99b7e75cac6011
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
