# Twelve HSMs. Each region, operator and vendor has three. A token's file is what `enfilade-tokend probe` prints.
enfilade: spec/v1
network: many-vendors.example
policy: policy.yaml
owners: [models]
devices: [gpu-1]
nodes:
  - {name: n1, role: hsm, address: "127.0.0.11:7600", region: eu, operator: op-a, vendor: luna, token: n1.yaml}
  - {name: n2, role: hsm, address: "127.0.0.12:7600", region: us, operator: op-b, vendor: nshield, token: n2.yaml}
  - {name: n3, role: hsm, address: "127.0.0.13:7600", region: asia, operator: op-c, vendor: yubihsm, token: n3.yaml}
  - {name: n4, role: hsm, address: "127.0.0.14:7600", region: nordic, operator: op-d, vendor: nethsm, token: n4.yaml}
  - {name: n5, role: hsm, address: "127.0.0.15:7600", region: eu, operator: op-b, vendor: nethsm, token: n5.yaml}
  - {name: n6, role: hsm, address: "127.0.0.16:7600", region: us, operator: op-c, vendor: luna, token: n6.yaml}
  - {name: n7, role: hsm, address: "127.0.0.17:7600", region: asia, operator: op-d, vendor: nshield, token: n7.yaml}
  - {name: n8, role: hsm, address: "127.0.0.18:7600", region: nordic, operator: op-a, vendor: yubihsm, token: n8.yaml}
  - {name: n9, role: hsm, address: "127.0.0.19:7600", region: eu, operator: op-c, vendor: yubihsm, token: n9.yaml}
  - {name: n10, role: hsm, address: "127.0.0.20:7600", region: us, operator: op-d, vendor: nethsm, token: n10.yaml}
  - {name: n11, role: hsm, address: "127.0.0.21:7600", region: asia, operator: op-a, vendor: luna, token: n11.yaml}
  - {name: n12, role: hsm, address: "127.0.0.22:7600", region: nordic, operator: op-b, vendor: nshield, token: n12.yaml}
  - {name: c1, role: config, address: "127.0.0.10:7600", region: eu, operator: op-a}
