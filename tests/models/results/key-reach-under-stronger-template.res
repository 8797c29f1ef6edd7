model walk.py key-reach-under-stronger-template
sha256 16839aa753ee4cdb71e49206f7a0941aa767e4a7060ae4ea622074d0a1b41a83
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
