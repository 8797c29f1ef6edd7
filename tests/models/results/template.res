model walk.py template
sha256 92509cb635a80cfc2a42c8eb545235a26830950a6a1cd9e95fcb2fac2fa1e73f
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
