model walk.py tpm-reach-unchecked-policy
sha256 327fde30ff22be4bac350f6d24580e18b6f3b4656b1eef127118ecea568c1e51
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
