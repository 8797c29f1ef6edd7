model walk.py tpm-policy-not-in-key-id
sha256 def594ddb04ff6487652c78a88f61c0363aef904fae136897fdf2083c36fcd46
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
