model walk.py team-writer-reads
sha256 e7a8273d22d660c82eafc3955b79eed6b026075e08d623148397035b0abf2efe
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
