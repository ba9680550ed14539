#include "access/users.h"

#include <set>
#include <string>

namespace brigade::access {

base::Result<Users> Users::make(const std::vector<User>& users, Permissions anonymous) {
  Users made;
  std::set<std::string> names;
  for (const User& user : users) {
    if (user.name.empty() || !names.insert(user.name).second) {
      return base::Error{user.name.empty() ? "a user needs a name"
                                           : "two users have the name " + user.name};
    }
    if (user.secrets.empty() || user.secrets.size() > kSecretsMax) {
      return base::Error{user.name + " needs a secret, and has at most two: the new one and the " +
                         "one that it replaces"};
    }
    if (!user.may.allow(Permission::kAny)) {
      return base::Error{user.name + " has no permission: give it one, or remove the user"};
    }
    made.users_.push_back(std::make_shared<const User>(user));
    for (const TokenHash& secret : user.secrets) {
      const auto [other, fresh] = made.by_secret_.emplace(secret, made.users_.back());
      if (!fresh) {
        return base::Error{other->second->name + " and " + user.name + " have the same secret"};
      }
    }
  }
  made.anonymous_ = std::make_shared<const User>(User{.may = anonymous});
  return made;
}

std::shared_ptr<const User> Users::find(const TokenHash& secret) const {
  const auto found = by_secret_.find(secret);
  return found == by_secret_.end() ? nullptr : found->second;
}

}  // namespace brigade::access
