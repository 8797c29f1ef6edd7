module workload

go 1.19

require enfilade v0.0.0
