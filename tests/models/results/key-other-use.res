model walk.py key-other-use
sha256 82bdb39db0d9ab0d22582c675810c02b5a711fc7542b26e05ddf06a2dfc51fe6
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
