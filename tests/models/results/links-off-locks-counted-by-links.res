model walk.py links-off-locks-counted-by-links
sha256 31364572cc7d9f7aaa38b23fb283db1cbcdc4f1bcd26c09590e1e3af4affe4e2
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
