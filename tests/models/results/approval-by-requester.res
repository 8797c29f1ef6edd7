model walk.py approval-by-requester
sha256 4273894d48b5e7d200f8a97dd8d1e336bdd629c378ca88e8e9569d5da5078aa0
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
