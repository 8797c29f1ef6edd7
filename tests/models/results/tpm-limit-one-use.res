model walk.py tpm-limit-one-use
sha256 b6b5830eb8f26fcc7248826b0c85f17dc050e894a85bb3ea7e407c4f23498125
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
