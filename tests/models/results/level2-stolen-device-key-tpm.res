model walk.py level2-stolen-device-key-tpm
sha256 862444f7246e0a1982d0faa4be2a97a78faa4a5f603356c7c0de7ebcd7fe1bc3
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
