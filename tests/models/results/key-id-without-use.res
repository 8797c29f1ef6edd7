model walk.py key-id-without-use
sha256 af881c6a82aea44f66d45220566b1335ebfb68d2e934c39d1dd1ea4a26419e16
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
