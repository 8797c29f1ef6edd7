model walk.py key-decrypt
sha256 04dbab87947503f4df6e6658aad7461c83086fbee781f67346886e2c38763c21
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
