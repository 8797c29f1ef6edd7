model walk.py tpm-policy-from-the-chain
sha256 1a52830b0d4caaa84eee83e9c8de20c7320f35a8a5c14e6c78cc718d609f6b75
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
