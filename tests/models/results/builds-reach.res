model walk.py builds-reach
sha256 1a9b4082737f84207b36337dcdcc780a0f5b35f7df9abada6af8c961535be795
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
