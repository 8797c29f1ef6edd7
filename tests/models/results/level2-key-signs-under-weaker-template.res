model walk.py level2-key-signs-under-weaker-template
sha256 925e8018c4cce7c8a7c4ab6f93915ff42c9ee421c0a419b64b94acecd172b268
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
