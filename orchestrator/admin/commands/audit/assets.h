/* assets: the files of the directory web/, which the build embeds in the program. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_AUDIT_ASSETS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_AUDIT_ASSETS_H

#include "common/base/bytes.h"

struct bytes asset_index_html(void);
struct bytes asset_page_css(void);
struct bytes asset_page_js(void);
struct bytes asset_tlog_js(void);

#endif
