model walk.py signatures-once-by-bytes
sha256 cede772a64464a261ec8066fd75cc46f1f8e83454d9a841da3fa0c825ff4ebfa
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
