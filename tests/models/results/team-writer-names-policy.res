model walk.py team-writer-names-policy
sha256 f6520534db85dc181aec24cc271b6e5679cc5a1747ece45cbb321e4829be4c62
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
