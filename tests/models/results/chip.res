model walk.py chip
sha256 b29071aa5e162a3ef3ab77aaac031e740eefa540a0e697a96173727b21892d82
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
