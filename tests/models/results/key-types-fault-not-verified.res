model walk.py key-types-fault-not-verified
sha256 c214dfd866cb092ebdb8a5a90a37441288217834a06a7d5e89ae8abf6e651611
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
