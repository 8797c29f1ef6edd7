model walk.py builds-without-least-version
sha256 8ea46fe29ad38e17999732a6b68f977c61d76be77b98c466e01769a3af439fc7
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
