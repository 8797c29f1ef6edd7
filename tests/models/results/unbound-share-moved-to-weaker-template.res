model walk.py unbound-share-moved-to-weaker-template
sha256 c3229622530273988b6dbc4426d5eb5ae6f769e4b015e9eeea7363dde524918d
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
