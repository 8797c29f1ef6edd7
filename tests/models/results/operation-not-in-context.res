model walk.py operation-not-in-context
sha256 66c2c771964de0a96c7a96f990358ce05679850de453766f9c24b84d5b55c726
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
