model walk.py key-other-use
sha256 287e1107b3d0697d94de4e7dee669feac3129394522baebdcb13f7c9a916f233
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
