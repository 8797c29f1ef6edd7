model walk.py vouched-by-anybody
sha256 5cb5a6a4f6397e13e0c0eb93b233b5653ae2ca561c0ff08695f69881edbe2d9e
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
