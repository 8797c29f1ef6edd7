model walk.py pin-reach
sha256 df93d6caf56b4bbcf3bbce7ef598552738a7f950cc1836382f039265c7a07c30
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
