model walk.py approvals-no-tpm-signature
sha256 6b26f17de49cdbcc8dc943cad155bf52bd2a6e7031a56f9100a87bf8c9b94daf
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
