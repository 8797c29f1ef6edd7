model walk.py signatures-not-plain
sha256 3c4f823542e2ae721fb57d82f28ea1dcce441039a0e3a762ccc0d2f66679bb79
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
