model walk.py pin-evidence-of-any-session
sha256 1987134855f712783b1dd909b066eecd6242b6af1865100ee6e38db762e277b5
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
