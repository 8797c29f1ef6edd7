model walk.py bind-without-nonce
sha256 02ac2f1c1cad9cddb787b6fa2488c6913b49a7545f05506968113366ce1f7b86
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
