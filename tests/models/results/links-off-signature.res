model walk.py links-off-signature
sha256 eeecb666cf43531a43962411952f010fca1b96796a319bc699ccf4f397986800
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
