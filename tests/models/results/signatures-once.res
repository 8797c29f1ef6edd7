model walk.py signatures-once
sha256 f089ded983a36608d9db5c1f86cd44d5f7ff06edf53a1db0c9bbe5258802dd49
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
