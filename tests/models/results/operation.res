model walk.py operation
sha256 5324696c7ce4f83748a8302a6224cb57b8c9171f2edbc29af4b0bee398701b4b
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
