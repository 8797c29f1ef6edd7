model walk.py unbound-share-moved-to-other-operation
sha256 4025007458fe0264d83cfe3d06dd9fa4ac85be8ca814d6cd7bee11d95a327ab2
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
