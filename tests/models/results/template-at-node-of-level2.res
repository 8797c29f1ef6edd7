model walk.py template-at-node-of-level2
sha256 e3ce6131d22e47487728c4bb708a2d9ab8df71ede521906bb2e7cdab01092d39
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
