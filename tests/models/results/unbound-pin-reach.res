model walk.py unbound-pin-reach
sha256 7f0014139c180210b2104dfbce5e06e7e50cbd648819cf63c21bc2c02bb8fff6
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
