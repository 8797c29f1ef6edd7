model walk.py tpm-limit-counting-successor
sha256 e09f009ce387cdf656c6ac0574bc657ab7410a33f59106ef7b6f1b5242ab8372
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
