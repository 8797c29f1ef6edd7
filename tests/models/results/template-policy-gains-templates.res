model walk.py template-policy-gains-templates
sha256 b7dbb4e2440b5491c8647c6995c62a749a542534156b0f6380bda4fc829df7de
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
