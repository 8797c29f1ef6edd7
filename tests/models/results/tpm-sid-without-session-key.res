model walk.py tpm-sid-without-session-key
sha256 310a6272551d71a65843524998ea123b4e3a39290be220b047e031b823aed1da
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
