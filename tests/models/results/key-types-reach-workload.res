model walk.py key-types-reach-workload
sha256 6c76b96acfabbe0eee77499256dedd2408df09cc7f8eb90ee77230d7928cd725
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
