model walk.py tpm-limit-one-use
sha256 28c895afc10b56e0d66d550207a04e75dae096d604c3d1994fe8754a71fb56a5
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
