model walk.py links-off
sha256 8452e209154b6dc3164530780c8c7e993ebb88722c7f3195fd40291b88e799f8
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
