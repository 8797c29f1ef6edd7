/* enroll_file: sets up and frees the buffers of an enrolment. */
#include "orchestrator/client/join/enroll_file.h"
#include "orchestrator/attest/enrol.h"

void enroll_file_init(struct enroll_file *f)
{
    *f = (struct enroll_file){.id = ""};
    buf_init(&f->ek, ENROL_CERTIFICATES_MAX);
    buf_init(&f->ak, ENROL_CERTIFICATES_MAX);
    buf_init(&f->ek_certificates, ENROL_CERTIFICATES_MAX);
    buf_init(&f->spki, ENROL_CERTIFICATES_MAX);
    buf_init(&f->blob, ENROL_CERTIFICATES_MAX);
}

void enroll_file_done(struct enroll_file *f)
{
    buf_done(&f->ek);
    buf_done(&f->ak);
    buf_done(&f->ek_certificates);
    buf_done(&f->spki);
    buf_done(&f->blob);
}
