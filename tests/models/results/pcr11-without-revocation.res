model walk.py pcr11-without-revocation
sha256 ad864d04f616ea2addf50bc1dc14bedb55107c4701eac3b9faae5f38f1a461ec
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
