model walk.py pin-not-compared
sha256 7608e18589dfad5fb19c5812975326c7c339a5256ddaca023b43a80835e29f5b
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
