model walk.py level2-enrolment-opens-alone
sha256 55d4810a94c5625c649e3f47563b4b21924626e85d83cf33223c01f3d65daaaf
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
