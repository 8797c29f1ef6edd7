model walk.py tpm-key-of-any-policy
sha256 c36aade7538d9b68298182605530c72baa93c317ed2b459839ecaeb665041e90
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
