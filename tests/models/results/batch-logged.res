model walk.py batch-logged
sha256 db351ba9286c56b0c381b1dbc5fdc5f822b3d656e7130aced04df7688d944fb4
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
