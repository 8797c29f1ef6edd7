model walk.py tpm-one-stage-counts
sha256 7cc3f3c3185dc9ccd1334d51a705681536c040f8ed2f6fe4253f8e7c664d6c33
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
