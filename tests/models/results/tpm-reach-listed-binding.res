model walk.py tpm-reach-listed-binding
sha256 d19e88be83bf9a9a750885b73faaca05ead3bcffbf8bcd7d80807338e95a40ee
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
