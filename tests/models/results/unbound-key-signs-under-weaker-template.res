model walk.py unbound-key-signs-under-weaker-template
sha256 c6ee7a72a8ad563844ba8cc333fa5e1e6f9db41b73b9d7851e31447e0a2bcfe9
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
