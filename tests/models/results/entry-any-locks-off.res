model walk.py entry-any-locks-off
sha256 5e7156f110a2b7a77cbe29fbcd26fa304fd8df67d7f5b999115f29548e2a9ad0
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
