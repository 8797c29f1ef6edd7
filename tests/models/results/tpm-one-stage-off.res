model walk.py tpm-one-stage-off
sha256 f9c4cfd3c45a9016d06a42dfc89a34799d55f0d491b9907d63970a0166c2c609
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
