model walk.py signatures-without-presence
sha256 58412f499a21f7b29dc4cdc3d685b515ded6e63c4757a2b055161063a3cdad12
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
