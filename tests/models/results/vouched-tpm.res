model walk.py vouched-tpm
sha256 d1c584bbba8162ea1248f23e7f9eb6e01e408d93c9f8aef47cf65b74dcf82235
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
