model walk.py unbound-share-owner-key-kept
sha256 0d456ac64647b1ef66be3082cf89bcf2de7339eb567ed0b06ff09b1feb085585
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
