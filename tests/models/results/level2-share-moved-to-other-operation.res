model walk.py level2-share-moved-to-other-operation
sha256 d762d2bdef0734cb9381a90eeb8961463a5cd3a86d45ae8a8abc07c561b79a21
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
