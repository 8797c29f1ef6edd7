model walk.py template-reach-guarded
sha256 5e5fdb672862c9889298c6813f99370efeb9061e48d36b8c44ec81b48d644e61
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
