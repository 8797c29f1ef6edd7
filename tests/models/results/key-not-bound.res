model walk.py key-not-bound
sha256 e83acb2a3b4f9b70117898558d813fb86f12e3030ef2a461ef069928b524416f
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
