# This node's part in repairs.
target_sources(enf_node PRIVATE repair_aside.c repair_consents.c repair_proofs.c repair_request.c repair_slot.c)
