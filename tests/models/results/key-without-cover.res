model walk.py key-without-cover
sha256 3fbacf5dee283f39047570fc2e21a9bec169b37c7905211255fb947104cc9c55
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
