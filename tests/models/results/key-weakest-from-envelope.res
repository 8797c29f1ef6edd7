model walk.py key-weakest-from-envelope
sha256 1cf3ad37a950a2de98fe5ac63cdd8814c61a03b72f0f640dc306b80722287034
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
