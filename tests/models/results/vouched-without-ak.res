model walk.py vouched-without-ak
sha256 ce425c86d14c37a4842d45299bf0a77869f4c9212271089509b776ca79e60a8b
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
