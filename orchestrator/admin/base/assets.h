/* assets: the files of the directory web/, which the build embeds in the program. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_BASE_ASSETS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_BASE_ASSETS_H

#include "common/base/bytes.h"

struct bytes asset_report_css(void);

#endif
