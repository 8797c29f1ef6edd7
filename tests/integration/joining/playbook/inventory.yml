# The manual's network with five people (setup.md), and ten workloads.
# A host with `enfilade_dir` keeps its files there, and needs no root.
all:
  vars: {network: example.net, network_file: /root/network.yaml}
  children:
    server:
      vars: {ansible_become: true}
      hosts:
        c1: {address: "10.0.0.10:7600", region: central, operator: alice}
    nodes:
      vars: {ansible_become: true}
      hosts:
        n1: {address: "10.0.0.11:7600", region: west, operator: alice}
        n2: {address: "10.0.0.12:7600", region: east, operator: bob, standby_signer: true}
        n3: {address: "10.0.0.13:7600", region: north, operator: carol}
        n4: {address: "10.0.0.14:7600", region: south, operator: frank}
    administrators:
      hosts: {alice: {}, bob: {}, carol: {}}
    owners:
      hosts:
        frank: {prefix: shop/}
    further_holders:
      hosts:
        heidi: {prefix: shop/}
    workloads:
      vars: {ansible_become: true, tcti: "device:/dev/tpmrm0"}
      hosts:
        web-[1:10]: {}
