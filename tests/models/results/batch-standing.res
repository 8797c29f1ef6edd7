model walk.py batch-standing
sha256 c333cee48a4cb771d20404dc061c0cf9d67ab5ee6099830cbda70f09d7003752
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
