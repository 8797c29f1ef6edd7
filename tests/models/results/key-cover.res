model walk.py key-cover
sha256 a4d046f81eca3a65dc9504cb82688116632d46e04b9c7ab10ed7d7df3d10972d
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
