# Frankfurt and Virginia; each of four teams runs one node in both.
enfilade: spec/v1
network: two-regions.example
policy: policy.yaml
owners: [payments]
devices: [pay-1, laptop-alice, laptop-bob]
nodes:
  - {name: eu1, role: hsm, address: "127.0.0.11:7600", region: eu, operator: platform}
  - {name: eu2, role: hsm, address: "127.0.0.12:7600", region: eu, operator: security}
  - {name: eu3, role: hsm, address: "127.0.0.13:7600", region: eu, operator: finance}
  - {name: eu4, role: hsm, address: "127.0.0.14:7600", region: eu, operator: audit}
  - {name: us1, role: hsm, address: "127.0.0.21:7600", region: us, operator: platform}
  - {name: us2, role: hsm, address: "127.0.0.22:7600", region: us, operator: security}
  - {name: us3, role: hsm, address: "127.0.0.23:7600", region: us, operator: finance}
  - {name: us4, role: hsm, address: "127.0.0.24:7600", region: us, operator: audit}
  - {name: c1, role: config, address: "127.0.0.10:7600", region: eu, operator: platform}
