model walk.py links-off-decryption-reach
sha256 39f83e4ef72a587a8bc21a56791f49aab1237bb47431412cc8d7daeb36ce8fb7
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
