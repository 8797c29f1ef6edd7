model walk.py links-off-locks-off
sha256 6ac1219a319be9cf523e65d54df86c4e624794886af2baadc62c04c74f57c0ae
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
