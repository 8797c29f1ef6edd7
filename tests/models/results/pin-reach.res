model walk.py pin-reach
sha256 5daf5f744a15ece07b17b615baf2e500f6146d56fc9eac0a345bd858aedec47d
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
