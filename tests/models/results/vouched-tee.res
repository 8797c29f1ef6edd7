model walk.py vouched-tee
sha256 a07c1b3141b81ad895ae07a3cbf6cd612d340266149a8f9515d5d0704b0d06ce
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
