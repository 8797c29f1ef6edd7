model walk.py links-off-lock-of-whom-the-link-names
sha256 ef2623208264c8979b104ca3082722871e635d10f7e8dd8332812d96df7fedfc
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
