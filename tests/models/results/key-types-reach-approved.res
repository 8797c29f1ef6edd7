model walk.py key-types-reach-approved
sha256 763a2bf64cd25c53dc5839064c88a2a2436269804569e4db8b56d929499146fc
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
