model walk.py key-without-cover
sha256 46abb0b47554f99773d5f7d4735c7c31429d03060ff5c2de9595c7aef52e3647
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
