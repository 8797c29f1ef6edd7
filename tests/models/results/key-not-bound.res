model walk.py key-not-bound
sha256 442132ac9c5ca662e4c106001fb42055f605da621c284f5af323c8b3d7e28a78
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
