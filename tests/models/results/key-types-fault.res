model walk.py key-types-fault
sha256 f782393eab947debbacd8022fda6c290c798da952ba888a144b5d465ff330dde
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
