model walk.py approval-without-session
sha256 7a7ae6e37c6e687612052f9dc4eba40aaf5f5fcfecd8c2d293a8c13944622ac5
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
