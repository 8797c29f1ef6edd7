# enfilade seal.
target_sources(enfilade PRIVATE seal.c seal_target.c self.c staffing.c)
