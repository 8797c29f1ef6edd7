model walk.py builds-without-network
sha256 fcadf6b8fb78c5969a8e333efe46cd578bcae3b99b187bb28f6baadcd82e216d
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
