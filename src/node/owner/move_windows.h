// The calendar windows that the moves of one SpendAhead entry begin (protocol 4.11).
#pragma once

#include <vector>

#include "node/owner/key_moves.h"

namespace brigade::node {

// A move brings its new table up to the window of its old one (G4). This adds that window to the
// entry, so that use is corrected and the allowance refilled as for any other window (U3).
// Requires: `spends` has only windows so far.
void add_windows_of_moves(const KeyMoves& moves, const TokenStore& store,
                          std::vector<AheadSpend>& spends);

}  // namespace brigade::node
