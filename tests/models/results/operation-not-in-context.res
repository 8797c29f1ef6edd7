model walk.py operation-not-in-context
sha256 c0929c23f4df35eda4e613296e2c1491af1077bc8a0e523579fbc63d824b8f13
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
