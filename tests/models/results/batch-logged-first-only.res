model walk.py batch-logged-first-only
sha256 1fd64a4bdce8f67bcc15b76505f7698affc4a43109cbb912461b684af60ac6ab
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
