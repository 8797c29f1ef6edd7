model walk.py batch-other-policy-token-alone
sha256 5f0c7470978b00fd47ddc3f279a647e9cc049aa4d3745c013240cb980026b8a5
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
