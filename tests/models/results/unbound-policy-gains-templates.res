model walk.py unbound-policy-gains-templates
sha256 a5af286e070f08e30da0057d98a3a94ad2c72bfab3cb2c56ba181e15187acdf1
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
