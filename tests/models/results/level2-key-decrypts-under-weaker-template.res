model walk.py level2-key-decrypts-under-weaker-template
sha256 1c4b40424526746dbab0e63b75d1fe1e3abd00a3fb0eea95bd513a0b66512daa
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
