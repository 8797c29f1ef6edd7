model walk.py team-grant-without-team
sha256 559a58948623a443626b54ed31cb9085bc1b5d6a1e2cc7ee01ad95cc96a12de2
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
