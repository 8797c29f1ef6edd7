model walk.py batch-other-template-token-alone
sha256 c8ad417c730adc15bb3581e7f213e9b90846dc1e6ef41ba2e09aee68389ec554
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
