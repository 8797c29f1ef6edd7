model walk.py tpm-signed-time
sha256 93a503feca918b1055a2050b8c7a4c597f6d975b32fe5a9d5f33f3520765b911
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
