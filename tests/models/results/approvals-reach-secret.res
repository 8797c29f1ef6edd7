model walk.py approvals-reach-secret
sha256 b7b33dcbb38c519918ee31b0e6414d5892bc62144a61a327133f47a3e0da47ff
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
