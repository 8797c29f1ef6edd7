model walk.py approvals-limit-fewer-stages
sha256 5c3a4a0363b5d72a74c985968bea2aad73a2db54ea37fec62ae008ad64cf41ed
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
