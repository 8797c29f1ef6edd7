model walk.py batch-approval-list-outside-chain
sha256 05ca7a3fc1784e7f8af8923fe14d9f7dd10c4af72dc5d90c0850c82e907be8ad
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
