model walk.py key-types-message-not-compared
sha256 f41b5e77181eb6a0f2cceaccdce588c742aa7c045fe892a6728eb74e8890b1fb
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
