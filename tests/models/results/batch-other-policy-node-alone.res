model walk.py batch-other-policy-node-alone
sha256 3b0a28a470b5edd0141192d95b787e982c8e7d339c8d2bf5429b09130fdffad6
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
