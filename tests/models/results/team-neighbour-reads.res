model walk.py team-neighbour-reads
sha256 fb0804819c72b21f638213f1c1eabccd2a6666e03e554a72effee26420429b31
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
