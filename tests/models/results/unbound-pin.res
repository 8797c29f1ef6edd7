model walk.py unbound-pin
sha256 d6bcac38c0cec4c508543bdfae2e62f434ab423c6bf60a6b891424d65629cb4f
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
