model walk.py approvals-without-session
sha256 39d4e94f5deb99345be6edef060c4e3d6db902522a7ccdb6f27f1ddc0cdd0f29
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
