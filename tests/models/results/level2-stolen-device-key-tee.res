model walk.py level2-stolen-device-key-tee
sha256 4e77db12964cf23f956413788e62624536c516b39b3206d2f93e5726ddf964cc
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
