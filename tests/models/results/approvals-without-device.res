model walk.py approvals-without-device
sha256 9a2806bb92127f0c6857f3cbff3e7c2f7fc0ec5cffc1c956918a95fa84e58c02
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
