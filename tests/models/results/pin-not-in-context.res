model walk.py pin-not-in-context
sha256 799ad2874c746545897a4968aa479943c6c70aca6defb18c37113c7839d9416c
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
