// Whether a message's zero bytes are left out.
#pragma once

namespace brigade::wire {

// Packed messages have about half the size. Readers see by themselves which it is.
enum class Packing : bool { kPlain, kPacked };

}  // namespace brigade::wire
