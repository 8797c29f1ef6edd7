model walk.py approval-without-stage
sha256 e665c9ba483f6b5e89681abef735a8319750a058eff8da4165adfad83405ac18
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
