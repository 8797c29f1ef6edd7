model walk.py batch-withdrawn
sha256 85520571cef329dde4b7e3bbd05bc45a17bf7f9e2f8ca57fc6178197ac4de028
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
