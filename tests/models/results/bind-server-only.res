model walk.py bind-server-only
sha256 695db760909d1377b4a9d5e393770e1690376089c5bebd6c68e752da27df7e13
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
