model walk.py sealed-without-owner
sha256 ffc57c9a35d8e3211c60bc8ec8069a9fe5fb7af90bd82b90d82293ec6bb252d4
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
