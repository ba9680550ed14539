"""The Redis protocol (RESP2), as far as Brigade's answers need it. No socket."""

BY_USERS_OR_LIMITS = ("WRONGPASS", "NOAUTH", "NOPERM", "ERR no such limit", "ERR expected KEY", "ERR expected no ", "ERR the PRIORITY")
UNFINISHED = ("UNAVAILABLE", "UNCERTAIN", "TRYAGAIN")  # the codes after which a settlement or report is sent again
# Most of what a decision writes and reads.
_KEYWORDS = {word: b"$%d\r\n%s\r\n" % (len(word), word.encode())
             for word in "BRIGADE.ACQUIRE BRIGADE.ACQUIREALL KEY COST PRIORITY EACH SLOT CALL ROUTE QUEUED".split()}
_USUAL = {b"$-1": None, b":-1": -1, b":0": 0, b":1": 1}


class Failure(str):
    """An answer that begins with `-`: UNAVAILABLE, ERR and others."""

    @property
    def code(self):
        # Redis's words for it: another node may have room.
        return "UNAVAILABLE" if self == "ERR max number of clients reached" else self.partition(" ")[0]

    @property
    def moves(self):
        """Its node is drained, cut off or full: another connection to the same address may lead to one that is not."""
        return "is drained" in self or self.lacks_rights or self == "ERR max number of clients reached"

    @property
    def lacks_rights(self):
        return self.startswith("UNAVAILABLE no rights")

    @property
    def may_be_outdated(self):
        """It depends on its node's copy of the users or the limits."""
        return self.startswith(BY_USERS_OR_LIMITS)


def encode(words):
    lines = [b"*%d\r\n" % len(words)]
    for word in words:
        if not (line := type(word) is str and _KEYWORDS.get(word)):
            text = word if isinstance(word, bytes) else str(word).encode()
            line = b"$%d\r\n%s\r\n" % (len(text), text)
        lines.append(line)
    return b"".join(lines)


def decode(data, at=0):
    """The answer that begins at `at`, and where the next one does; None while there is more to come."""
    if data[at:at + 1] not in (b"*", b"$", b":", b"+", b"-"):
        return Failure("ERR this is not the Redis protocol: expected the address that the node has for --redis"), len(data)
    try:
        (answer,), at = _values(data, at, 1)
    except ValueError:
        return None
    return answer, at


def _values(data, at, count):
    values = []
    for _ in range(count):
        end = data.index(b"\r\n", at)
        line, at = data[at:end], end + 2
        if line in _USUAL:
            value = _USUAL[line]
        elif (kind := line[:1]) == b"$":
            end = at + int(line[1:])
            if len(data) < end + 2:
                raise ValueError("incomplete")
            value, at = data[at:end].decode("utf-8", "replace"), end + 2
        elif kind == b":":
            value = int(line[1:])
        elif kind == b"*":
            value, at = _values(data, at, int(line[1:]))
        else:
            value = (Failure if kind == b"-" else str)(line[1:].decode("utf-8", "replace"))
        values.append(value)
    return values, at
