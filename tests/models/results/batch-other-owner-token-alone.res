model walk.py batch-other-owner-token-alone
sha256 57ab2e46a6266940fd8885ddd0a31da9911f551d71e17d76175b90dfc890f489
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
