model walk.py sealed-without-owner-and-policy
sha256 655bb82563d49eaf21ca21a40fe25fed00bbeca1b53dc5dcd2158ec717a5ced9
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
