model walk.py vouched-tee-reach
sha256 936c06b3e28b50d2d81c2e8ad8602bf29f14141b2f224f1759a7329d960a0011
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
