// A users file with one secret more: comments and layout stay as they are.
#pragma once

#include <string>

#include "access/user.h"
#include "base/result.h"

namespace brigade::cli {

// How a user stands in a users file.
std::string entry_of(const access::User& user);

// What is wrong with a new user.
base::Status check_new(const access::User& user);

// `text`, or a new file if it is empty, with this new user; or, if there is one of this name, with
// the user's one secret before those that it has, of which the latest stays. Errors: the text is no
// users file, an existing user is given other permissions, limits or keys, or the layout is not one
// that this can add to.
base::Result<std::string> with_user(const std::string& text, const access::User& user,
                                    const std::string& source);

}  // namespace brigade::cli
