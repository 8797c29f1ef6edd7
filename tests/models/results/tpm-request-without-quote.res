model walk.py tpm-request-without-quote
sha256 32790484781c38feb332498eeb9333a5a868209e9273dad64b4da25e495f7b5b
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
