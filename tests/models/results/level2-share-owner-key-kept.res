model walk.py level2-share-owner-key-kept
sha256 7e4aa018b72a90f7eda7c4f00da612e1614d63653e47913587bfc3ab6d66752b
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
