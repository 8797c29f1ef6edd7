model walk.py tpm-sid-from-the-node
sha256 4270f758dae8ad1e99e068a0cb335ddda70d34574b2e760c17fc5419aba41c26
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
