model walk.py tpm-reach-other-policy
sha256 75293ce6ae276da5bb1a7bd821ec7a8095d5ca175d5100184a77ef3f40a91a24
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
