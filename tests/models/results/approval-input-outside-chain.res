model walk.py approval-input-outside-chain
sha256 389de831984117527786e630d6d01100fc92eba2870450b53c7851152b1301fa
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
