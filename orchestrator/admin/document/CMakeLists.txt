# enfilade document, chain and renew.
target_sources(enfilade PRIVATE bears.c ceremony.c chain.c changes.c desk.c device_table.c document.c expired.c hold.c
    keyring.c named.c next.c next_devices.c next_revoked.c outage.c raise.c reachable.c renew.c renew_bulk.c
    renew_document.c renewal.c signing.c status_document.c withdrawn.c)
