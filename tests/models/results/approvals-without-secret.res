model walk.py approvals-without-secret
sha256 0718b76be41d056ad030d9f0daca77453182993c52acf13568d2c7c72c250ece
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
