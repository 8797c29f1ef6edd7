model walk.py signatures-any-application
sha256 1388321663eacbdbe65c1ebf144d76834436cd636337dfcf2a81e901ddb72e7c
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
