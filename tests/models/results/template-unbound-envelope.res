model walk.py template-unbound-envelope
sha256 d19d3c626aab1ca0c37ffe7cbfbf94db140fddfb09c03f498c261710f77d7470
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
