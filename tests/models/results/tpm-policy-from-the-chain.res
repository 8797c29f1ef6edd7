model walk.py tpm-policy-from-the-chain
sha256 a227b1731dcdb0148eee19976805397f665c970eeae6c6031464b80b58bd7921
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
