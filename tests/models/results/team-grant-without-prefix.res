model walk.py team-grant-without-prefix
sha256 24d439c74e2e15c104f055fe692090468ed60fdbf8c3cd8accd0c18e795da662
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
