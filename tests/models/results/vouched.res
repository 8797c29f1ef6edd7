model walk.py vouched
sha256 2b5690af0b7be459edf4386e86d76c4343c32dec61f96117774e6e3f4ce48926
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
