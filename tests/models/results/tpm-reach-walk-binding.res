model walk.py tpm-reach-walk-binding
sha256 0a37cd31935d7c039e5b24156f6f83872eba2a1f3854faa14cda2664e83f616d
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
