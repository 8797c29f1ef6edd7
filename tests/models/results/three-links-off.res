model walk.py three-links-off
sha256 eef706dfa070c7b1c56398495fd20653ba7112a5ea4ba650b8cf821979de5719
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
