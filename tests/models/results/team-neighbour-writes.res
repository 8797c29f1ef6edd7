model walk.py team-neighbour-writes
sha256 d4b22919eb4e6808bb737be9e17ce67ac89165ba4241fca8d5da68e57d283045
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
