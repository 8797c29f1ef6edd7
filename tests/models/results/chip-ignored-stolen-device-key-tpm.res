model walk.py chip-ignored-stolen-device-key-tpm
sha256 159f1f689ea00dd0c24c3ecd4a42f3f800c31d3883182c30f23b392c5b9bbbb1
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
