model walk.py tpm-limit-key-at-off-node
sha256 41c8010baf8f17ceaa3858a3d6fb579ba557144571a87d25314b4a76f4c0d8b7
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
