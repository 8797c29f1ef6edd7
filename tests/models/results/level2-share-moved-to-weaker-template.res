model walk.py level2-share-moved-to-weaker-template
sha256 e209499289e90ab94ee78dd06933dc68320312c5154d9dbe62fa6e1943b4aa35
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
