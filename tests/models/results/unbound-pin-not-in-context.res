model walk.py unbound-pin-not-in-context
sha256 b7566d56e988f1048884c2aff5b1f243b70d431c313b9d1c895b324d454c0c54
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
