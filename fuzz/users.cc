// Users files: a text is refused with a place and a reason, or every user in it can be found.
#include "api/config/users_file.h"
#include "fuzz/bytes.h"

using namespace brigade;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const auto users = api::read_users(fuzz::text(data, size), "file");
  if (!users) {
    fuzz::require(users.error().message.starts_with("file:"));
    return 0;
  }
  for (const auto& user : users->all()) {
    fuzz::require(!user->name.empty() && user->may.allow(access::Permission::kAny));
    for (const access::TokenHash& secret : user->secrets) {
      fuzz::require(users->find(secret) == user);
    }
  }
  return 0;
}
