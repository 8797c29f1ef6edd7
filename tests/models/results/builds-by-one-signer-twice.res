model walk.py builds-by-one-signer-twice
sha256 2ebcded8115a8735b7943e3ae469f73324483bee370acff07fb681fc7a64e903
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
