model walk.py links-off-signature-cover-without-locks
sha256 9d980bcf9f7ed72de0275fa2bc8d7fc73e3e58224fab15d8853ff5eb2a1d38f2
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
