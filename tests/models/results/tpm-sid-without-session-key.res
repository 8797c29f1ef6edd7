model walk.py tpm-sid-without-session-key
sha256 de8bb981e01fa9c2672b589ce77695970b1e36b6dc403e404b61380a3ea72ca4
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
