model walk.py tpm
sha256 174c507d6af6f3194b628065ff8ab441856e8d9ca992bb44bd4ca9584a0917d0
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
