model walk.py sealed-reach
sha256 558db023d328f7e223346c9c123c1b38c1436737304331f1755a9fbfb9f06497
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
