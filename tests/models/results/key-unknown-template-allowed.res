model walk.py key-unknown-template-allowed
sha256 0b0c86372c22edca7117bf7504ac657d5bb8a38cfb294f151f7a72c7f103d3d5
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
