model walk.py approvals-without-signature
sha256 db03710e6aa74c8841f849bf3ab796569696403f2dfd90c1a982810a650ece87
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
