model walk.py approvals-without-expiry
sha256 66cdd7cc0d17b12c7ec26eb646db1cae40a2e0d41468af44048cd7ce5d592426
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
