model walk.py tpm-sid-from-the-node
sha256 fa2f1c82297ba3de7b1d379433c77573e4ac6d7401161e99a918cc66b291a29d
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
