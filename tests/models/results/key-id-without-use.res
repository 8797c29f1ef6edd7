model walk.py key-id-without-use
sha256 726ce31cf61b3ad8b57d9c8089f965fc408a1d6fa84cfe6e667ab92cd44d989c
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
