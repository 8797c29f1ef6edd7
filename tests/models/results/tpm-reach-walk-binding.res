model walk.py tpm-reach-walk-binding
sha256 5fdce92cee7e671609d2a0bff859cc6b525aa1290becb2a711a05a6b3219b5c7
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
