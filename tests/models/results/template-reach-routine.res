model walk.py template-reach-routine
sha256 54df75207d8a110af33bd5989545bd7813cbe3fed7af0f50f25d292fe80b63fc
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
