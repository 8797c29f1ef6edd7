model walk.py team-holder-adds-reach
sha256 dd2de5d71f521608a5b4e52aa3ee70c1ada5cf6db412c8fb1dab99193bb1408d
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
