model walk.py tpm-signed-time
sha256 211f5dfc1beb26785e8416a3e6a4823aae9499f51cc36481d9f58f2073d7a675
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
