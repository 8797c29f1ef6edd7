model walk.py tpm-reach-own-binding
sha256 e328195da098fbd5ac1bc589d6faa942b97ad5c0636e45bc9859470e32886e8b
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
