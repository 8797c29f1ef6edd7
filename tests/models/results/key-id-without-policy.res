model walk.py key-id-without-policy
sha256 33daafe147a9238fd6174ff111c131d4f4441f564972d4b58e2f84d5d9f20a70
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
