model walk.py signatures-touched
sha256 258a7124254631cc2bff83baa70ac299057552dae847c645b9e819475ea6f1d8
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
