model walk.py builds-by-anybody
sha256 9ceb335e23b1737c91d1a91e28f4eea5c9e4127098924b58c0f1779355a5c040
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
