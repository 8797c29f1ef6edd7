model walk.py key-under-other-operation
sha256 5850ef2ed373a553775383f3740af84947f3edfd40c7bf242aebfdf042001426
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
