model walk.py tpm-no-row-is-unchecked
sha256 c805684c693199178d3f42d5cece87b9fb5a455c428090ec83ad5fd53cb21b5d
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
