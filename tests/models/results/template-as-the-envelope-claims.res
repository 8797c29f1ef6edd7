model walk.py template-as-the-envelope-claims
sha256 954f3746fda14817a537ef96883c4db2b7bcab03bc17f143a3f802aa4d2e0dc0
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
