model walk.py pcr11-without-loader
sha256 46ebaa5ebb84c2ab92ee9e2559cf0fe26fc39e85cc0c9ff9e42caae8629f34e7
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
