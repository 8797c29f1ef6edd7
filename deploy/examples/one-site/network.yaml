# One data centre, two teams.
enfilade: spec/v1
network: one-site.example
policy: policy.yaml
owners: [dba]
devices: [db-1, db-2]
nodes:
  - {name: n1, role: hsm, address: "127.0.0.11:7600", region: site, operator: platform}
  - {name: n2, role: hsm, address: "127.0.0.12:7600", region: site, operator: platform}
  - {name: n3, role: hsm, address: "127.0.0.13:7600", region: site, operator: security}
  - {name: n4, role: hsm, address: "127.0.0.14:7600", region: site, operator: security}
  - {name: n5, role: hsm, address: "127.0.0.15:7600", region: site, operator: security}
  - {name: c1, role: config, address: "127.0.0.10:7600", region: site, operator: platform}
