model walk.py template-as-the-envelope-claims
sha256 850d4a07a420348eb0516aa012d7e5ad5d26e1d7688b0c235f2732e1092bdac5
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
