model walk.py tpm-reach-other-policy
sha256 3b44af6183346ac62ba21c136e5404458178e81b29e561019c81001eb0ea59f7
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
