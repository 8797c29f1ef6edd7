model walk.py level2-policy-gains-templates
sha256 b075c5c3f0e23ccf749d62f329537aa10e87ba3bbba5580d26184fde0f478623
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
