model walk.py signatures-not-plain-bytes
sha256 e6079b0b54f838ea9baf0234b200e388ddfd1e34d039e926fe8f79bc1ce80b31
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
