model walk.py key-sign
sha256 ad9a71868df4ff5d76e439a83ac4aa315d721e7c126156e9c9e238de8dccf7bf
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
