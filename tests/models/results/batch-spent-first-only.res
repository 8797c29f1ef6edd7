model walk.py batch-spent-first-only
sha256 313c5a07d0e0249da28192edea0b8bb58ad9218dbc2cb7b15a9023cbd255ae1e
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
