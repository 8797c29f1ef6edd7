model walk.py template-unbound-envelope-reach
sha256 adabf0bd32540ed9a17eae9e0c41f219ebe468a61380e7d33bbad019df0797ef
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
