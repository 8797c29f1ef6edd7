model walk.py bind
sha256 55321065394bb65bd0c079f7c9633c274e97c9d9dee72a7023fb71a6f310c0c3
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
