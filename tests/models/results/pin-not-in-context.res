model walk.py pin-not-in-context
sha256 e648e9380b9e6abf0dde1976cdae0563cc90b206b33852c237cb27deac623c4d
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
