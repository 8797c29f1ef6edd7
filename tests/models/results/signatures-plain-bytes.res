model walk.py signatures-plain-bytes
sha256 89eddda4be1b8cf0eba116c1c62f105e3924848e29e6701bf99e61d17ab2f6b8
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
