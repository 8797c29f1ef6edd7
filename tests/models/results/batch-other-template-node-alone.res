model walk.py batch-other-template-node-alone
sha256 1e4adb0d362db5f40051b7a7be2c82ba628b6acb17e91ee0f74cbb41b2d68409
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
