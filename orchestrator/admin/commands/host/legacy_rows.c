/* legacy_rows: TRANSITION, the rows that verb_network and verb_device still name. They are never reached. */
#define ROW(name) int name(int argc, char **argv); int name(int argc, char **argv) { (void)argc; (void)argv; return 1; }
ROW(network_found) ROW(network_restore) ROW(network_init) ROW(vouch_describe) ROW(vouch_sign) ROW(device_evidence) ROW(device_certify)
