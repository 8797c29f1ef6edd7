model walk.py key-decrypt
sha256 9e5512705035f7bdb705419a3bff6da8bc38733f9f146fda5448106181fb79a7
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
