model walk.py vouched-by-one-signer-twice
sha256 61824ca2d6e02e34f70ff56253cbd8bb5f9e302e2ce52582148b7a96502c6c19
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
