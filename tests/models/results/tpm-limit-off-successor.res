model walk.py tpm-limit-off-successor
sha256 fd22ed968d209b9c3bbb1ba43d098f26998a95843be19d902b84a9ab848365d2
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
