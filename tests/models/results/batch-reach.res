model walk.py batch-reach
sha256 06acf03c4ee71ed4f857fb04b645f286ffa84c08ee572c864ea55def3b7416c8
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
