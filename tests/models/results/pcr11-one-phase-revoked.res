model walk.py pcr11-one-phase-revoked
sha256 67bc7a0100323a67928a0a53fd54807fdb9f5912cf53543080d4901486ae5554
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
