model walk.py template
sha256 de166039289c3e6d228271ca581327cb9c3fdccfe74b0ae209c3e17205878a11
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
