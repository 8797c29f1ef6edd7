model walk.py key-id-without-policy
sha256 43a6aa72fd4538f4c28300682b063d9bc07d691c6d23bed31e711a7c3a3afe24
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
