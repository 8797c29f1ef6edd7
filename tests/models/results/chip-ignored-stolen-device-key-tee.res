model walk.py chip-ignored-stolen-device-key-tee
sha256 b707e336f864b5808842ad7a46390e7fcc58b444a02f912c31b28b63465a5f8c
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
