model walk.py key-unknown-template-allowed
sha256 9da81f0da6e148d52fb999bed1806dd862dfb8ffab7c9e984744f7755698cef1
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
