# enfilade: the command; a folder for each family of verbs.
target_sources(enfilade PRIVATE brief.c cli.c ../admin/control.c json.c main.c open.c run.c ../admin/seal/seal.c ../admin/seal/self.c ../admin/seal/staffing.c
    ../admin/places.c ../admin/sound.c walk_call.c walk_report.c ../admin/zones.c
    device/device.c device/enroll.c
    device/device_evidence.c device/enroll_file.c device/prove.c
    document/bears.c document/ceremony.c
    document/chain.c document/desk.c document/document.c
    document/keyring.c document/next.c document/raise.c document/renew.c document/renew_document.c
    document/renewal.c document/signing.c document/status_document.c
    network/network.c network/network_files.c network/network_init.c network/network_status.c
    network/envelopes.c network/exposed.c network/glance.c network/health.c network/spec.c network/template.c)
target_sources(enfilade PRIVATE document/device_table.c device/fleet.c
    document/changes.c document/expired.c document/next_devices.c document/next_revoked.c)
target_sources(enfilade PRIVATE ../admin/seal/seal_target.c document/withdrawn.c)
foreach(family agent approve audit device keys node policy reseal)
  add_subdirectory(${family})
endforeach()
target_sources(enfilade PRIVATE ../admin/pile.c document/renew_bulk.c)
target_sources(enfilade PRIVATE ../admin/fit.c document/hold.c document/named.c document/outage.c document/reachable.c)
