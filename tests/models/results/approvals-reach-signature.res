model walk.py approvals-reach-signature
sha256 6c5a5f9398a28a7ab48c8a944361907c39f4a226125a20d3e46645e60412ead9
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
