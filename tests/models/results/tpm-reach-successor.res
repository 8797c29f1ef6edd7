model walk.py tpm-reach-successor
sha256 579272dd1d018e133f60a9a057e5e7936ff948511614721d11701bc838d57423
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
