model walk.py vouched-without-chip
sha256 ab05156039cc68aa58301f642a511d73d091d506f41f01f231f7663d96f1504e
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
