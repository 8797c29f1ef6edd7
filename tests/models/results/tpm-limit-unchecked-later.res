model walk.py tpm-limit-unchecked-later
sha256 1578b1b81e6ce0a7e9f64452df3d38a988a548d6bd2683733778620983ad8896
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
