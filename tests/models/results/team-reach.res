model walk.py team-reach
sha256 c62795ef9a5a7d336164f768653da17e72f1a5ba37a5295249ef2f533c52aaaf
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
