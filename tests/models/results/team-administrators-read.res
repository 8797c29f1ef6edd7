model walk.py team-administrators-read
sha256 4c72da8ba13b6125ef2a94a62a592a25341e3e20f6c47598495631e558e8af2d
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
