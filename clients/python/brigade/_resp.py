"""The Redis protocol (RESP2), as far as Brigade's answers need it. No socket."""

BY_USERS_OR_LIMITS = ("WRONGPASS", "NOAUTH", "NOPERM", "ERR no such limit", "ERR expected KEY", "ERR expected no ", "ERR the PRIORITY")


class Failure(str):
    """An answer that begins with `-`: UNAVAILABLE, ERR and others."""

    @property
    def code(self):
        # Redis's words for it: another node may have room.
        return "UNAVAILABLE" if self == "ERR max number of clients reached" else self.partition(" ")[0]

    @property
    def moves(self):
        """Its node is drained, cut off or full: another connection to the same address may lead to one that is not."""
        return "is drained" in self or self.startswith("UNAVAILABLE no rights") or self == "ERR max number of clients reached"

    @property
    def may_be_outdated(self):
        """It depends on its node's copy of the users or the limits."""
        return self.startswith(BY_USERS_OR_LIMITS)


def encode(words):
    texts = [word if isinstance(word, bytes) else str(word).encode() for word in words]
    return b"*%d\r\n" % len(texts) + b"".join(b"$%d\r\n%s\r\n" % (len(text), text) for text in texts)


def decode(data, at=0):
    """The answer that begins at `at`, and where the next one does; None while there is more to come."""
    if data[at:at + 1] not in (b"*", b"$", b":", b"+", b"-"):
        return Failure("ERR this is not the Redis protocol: expected the address that the node has for --redis"), len(data)
    try:
        return _value(data, at)
    except ValueError:
        return None


def _value(data, at):
    end = data.index(b"\r\n", at)
    kind, text, at = data[at:at + 1], data[at + 1:end].decode(errors="replace"), end + 2
    if kind == b"*":
        items = []
        for _ in range(int(text)):
            item, at = _value(data, at)
            items.append(item)
        return items, at
    if kind == b"$":
        if text == "-1":
            return None, at
        end = at + int(text)
        if len(data) < end + 2:
            raise ValueError("incomplete")
        return data[at:end].decode(errors="replace"), end + 2
    if kind == b":":
        return int(text), at
    return (Failure(text) if kind == b"-" else text), at
