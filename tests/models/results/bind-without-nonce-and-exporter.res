model walk.py bind-without-nonce-and-exporter
sha256 63055ab947030d9350b8542c4aa17d27c5144f2112c1af8ac12b892e34b52693
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
