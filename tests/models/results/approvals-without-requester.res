model walk.py approvals-without-requester
sha256 331ae835ee67afef35e24e5b8c6b769da507517b75387c2cd65510a118fffc0e
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
