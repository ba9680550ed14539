#include "access/access_control.h"

#include "base/key_hash.h"

namespace brigade::access {

std::optional<std::string> Caller::login(std::string_view token) {
  const TokenHash secret = hash_of(token);
  auto user = control_->users().find(secret);
  if (user == nullptr) {
    return fault_of(token).value_or("unknown access token: it may have been replaced");
  }
  user_ = std::move(user);
  secret_ = secret;
  return std::nullopt;
}

void Caller::logout() {
  secret_.reset();
  user_ = control_ != nullptr ? control_->users().anonymous() : nullptr;
}

bool Caller::renew() {
  if (control_ == nullptr) {
    return true;
  }
  auto user = secret_ ? control_->users().find(*secret_) : control_->users().anonymous();
  if (user == nullptr) {
    return false;
  }
  user_ = std::move(user);
  return true;
}

std::string Caller::own_id(std::string_view id) const {
  // Names have no spaces.
  return user_->name + ' ' + std::string(id);
}

std::uint64_t Caller::number() const {
  return user_ != nullptr ? base::hash_key(user_->name, 0).low | 1U : 0;
}

}  // namespace brigade::access
