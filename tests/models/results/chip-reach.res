model walk.py chip-reach
sha256 213192ab5e81f8480696fc24c837d2fc1713f1d36d41fb092b0864a82569c9ac
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
