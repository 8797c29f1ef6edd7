model walk.py approvals-without-kind
sha256 dbe3bc61eb99771c4bf5f65e2a951b0e01811fc5e3550be1d257ee14b0633b96
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
