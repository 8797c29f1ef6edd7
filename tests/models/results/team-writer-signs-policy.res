model walk.py team-writer-signs-policy
sha256 fa3c90c287b267ee8e5da0517d480a3a2688899be62194bb087fd59412a4ed92
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
