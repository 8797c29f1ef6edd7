model walk.py three-links-off-tags-open
sha256 5f9d89e505abff7a9eada269cc55ea59ddc145438ec6d722110faad991460ef8
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
