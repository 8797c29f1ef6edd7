model walk.py template-not-in-context
sha256 882fc33163aefa2f539686af769250d3fda60233900fab021e8d0d3f1353286b
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
