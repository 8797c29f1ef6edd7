model walk.py builds
sha256 c6f2be062bfeb927b5dbeb51ca51e0b19036826e590e708ff227ad720e9be139
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
