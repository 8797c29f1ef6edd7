model walk.py signatures
sha256 b11607d286ac27e09c448abebf69ed34d353f0af42d4efd681e7e9daedabac30
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
