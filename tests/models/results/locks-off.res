model walk.py locks-off
sha256 ecd32439a5cfdf52a891d9d63419a6c80616d2d879944b95206721932c1b6fe9
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
