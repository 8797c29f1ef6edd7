model walk.py approval-input-outside-chain
sha256 6b91e6d874edbb7fdccc783b3d816a80f0ca0d69c362fcf19dce532cdbacf472
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
