model walk.py pin
sha256 0f1a95639efc16a8880d790c7b93569cefaf3a2604fb34737d86f1e31b7f9834
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
