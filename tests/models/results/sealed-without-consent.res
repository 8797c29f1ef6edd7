model walk.py sealed-without-consent
sha256 4ad250c2dd647b18149337d862530cb5ad497df360774d4f19318556dc0912da
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
