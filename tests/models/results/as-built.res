model walk.py as-built
sha256 dd2f53c8e96d48f7efe351e3432cd8c6ace89626f3c5008c5e2c9dcb7ecd43b4
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
