model walk.py bind-node-only
sha256 ca54f606fa3f7d8da418784c1f89aa01d22b248582ea80343da128426756e4ea
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
