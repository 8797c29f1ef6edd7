model walk.py key-types-scheme-from-envelope
sha256 ead948d73441c5a99d2ef20f8653e12b0a99484653067dddf9704d8aa73c85dd
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
