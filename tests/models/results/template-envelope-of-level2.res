model walk.py template-envelope-of-level2
sha256 1b49c0ff0a461fd4e9926bfe7dcc31cba4b84138cef9a99899749f2db41ad6c4
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
