model walk.py batch-other-owner-unchecked
sha256 ac4452dabc791f49286e4f60c1a133633ad0942d567edc93dd7bd4949e71f4d7
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
