model walk.py links-off-tag-without-sid
sha256 de9aec681fbba9cb6c4f52b3cbba45828c4b660d3284b37ff98c3ea01fac6560
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
