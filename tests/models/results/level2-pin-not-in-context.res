model walk.py level2-pin-not-in-context
sha256 3f1fe1a2d6fe750db2478b9d2624c9f4850b6a385d9b6ae86bb78f522b5d955e
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
