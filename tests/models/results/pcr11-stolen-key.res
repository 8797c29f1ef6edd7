model walk.py pcr11-stolen-key
sha256 a6e79692e49b7a55d74b4026a26da80a9ef80a6ce9058ff39549b2c187bcec8d
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
