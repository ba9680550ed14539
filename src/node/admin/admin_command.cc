#include "node/admin/admin_command.h"

#include "node/admin/lifecycle.h"
#include "node/decide/local_limits.h"

namespace brigade::node {

const bucket::LimitSpec* AdminContext::declared(const std::string& limit) const {
  const auto found = limits.configs().find(limit);
  return found == limits.configs().end() ? nullptr : &found->second.spec;
}

const Codec& AdminContext::codec() const {
  return lifecycle.host().codec();
}

}  // namespace brigade::node
