model walk.py tpm
sha256 a82892677151d217f38982505a17de5f8af7d9e4872436fa89d6390aed9b063c
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
