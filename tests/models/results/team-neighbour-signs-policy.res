model walk.py team-neighbour-signs-policy
sha256 e9a65bac93e8bdd3a19c955ea43fa4b81e1381368e7e51d317975c593380ebd8
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
