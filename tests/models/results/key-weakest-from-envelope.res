model walk.py key-weakest-from-envelope
sha256 456afc971d18eb6b3c1f3688d6cc255aee6bb3df4a671d1aa24956d08ebdcf94
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
