model walk.py key-types
sha256 28446e3602f7c578960ede7b221fc888f8ab5b6e952b4ec011ea717c979fc9ae
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
