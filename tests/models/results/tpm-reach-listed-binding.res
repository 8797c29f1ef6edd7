model walk.py tpm-reach-listed-binding
sha256 945828f7fad2873acd79dadf272203fa7a514ee2d9a8ba221ef0ca4a9837f0e2
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
