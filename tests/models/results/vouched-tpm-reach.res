model walk.py vouched-tpm-reach
sha256 56e088e9dceb75801ef1da77166079445dd2b826087192ff964dcbcfa174c6a9
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
