model walk.py builds-without-revocation
sha256 1f84a6e2d6227683be11707c52ea5340b124c778c3b5ddaaf0e025908033eae6
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
