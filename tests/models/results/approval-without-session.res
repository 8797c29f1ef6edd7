model walk.py approval-without-session
sha256 a67b385848bfe2ba4665bc2c681358a2642aa71c2efde11e1b95f557bd98324b
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
