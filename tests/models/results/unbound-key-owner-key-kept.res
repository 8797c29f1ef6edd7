model walk.py unbound-key-owner-key-kept
sha256 df41d5b66ee837fae89fcaadd69ecd03444e00c6544ceb0f58daab55233fff08
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
