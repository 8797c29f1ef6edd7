model walk.py tpm-limit-key-at-counting-node
sha256 58b7e151f7688e8600a466e03d466a2fc169db197af6550bd263d8ce3540e073
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
