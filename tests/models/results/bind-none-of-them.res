model walk.py bind-none-of-them
sha256 e78f2b3067d6d30f53faf3d25c210b5d556cb296a3e4ef4b4ea4f0aa2ebf85a2
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
