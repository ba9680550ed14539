// The sentences of an explanation. The command line and the page show them as they are.
#pragma once

#include <string>

#include "node/types/admin.h"

namespace brigade::api {

// What a request would be told now, and what an operator can do about it.
std::string summary_sentence(const node::Explanation& explanation);
// Why the node has its share.
std::string share_sentence(const node::ExplainedShare& share, const node::Explanation& explanation);
const char* cause_name(node::ShareCause cause);
// Why the share was resized, to follow a colon.
std::string resize_clause(const node::ShareResize& resize);
// The size that a threshold's rule gave, and how. Empty if none did.
std::string wanted_clause(const node::ShareResize& resize);
const char* resize_reason_name(const node::ShareResize& resize);

}  // namespace brigade::api
