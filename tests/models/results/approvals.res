model walk.py approvals
sha256 64368bd10e4e65562d7998110f08321c703d087f31758f960fd21bc06dbed96a
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
