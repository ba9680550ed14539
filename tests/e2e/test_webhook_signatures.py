"""The library of the Standard Webhooks specification verifies what `brigade notices --post-secret-file` signs."""

import base64
import json
import pathlib
import sys

import pytest
from lib.frameworks import INSTALLED, REASON
from lib.nodes import LIBRARIES, cluster
from lib.webhooks import Sender, accepted, receiver

NEW, OLD, OTHER = ("whsec_" + base64.b64encode(bytes(range(first, first + size))).decode() for first, size in ((224, 32), (0, 64), (9, 24)))


@pytest.mark.skipif(not INSTALLED["python"], reason=REASON)
def test_each_secret_verifies_each_try(tmp_path: pathlib.Path) -> None:
    sys.path.append(str(LIBRARIES / "python"))
    standardwebhooks = __import__("standardwebhooks")
    secrets, keys = tmp_path / "secrets", ["acme", 'Z\u00fcrich "\u6771\u4eac".1']
    replies = iter([(503, {"Retry-After": "1"})])
    with cluster(1, "--shards", "1") as (node,), receiver(lambda _: next(replies, 204)) as (port, seen):
        sender = Sender(node, tmp_path)
        sender.notify(*keys)
        for wrong in ("", "# only a comment", "whsec_", "hidden words", "whsk_hiddenAA", f"{NEW}\nwhsec_hidden!"):
            secrets.write_text(wrong)
            code, said = sender.run(port, "--post-secret-file", secrets)
            assert code == 2 and "--post-secret-file" in said and "hidden" not in said and seen == []
        secrets.write_text(f"{NEW}\r\n# until Friday\r\n{OLD.removeprefix('whsec_')}", encoding="utf-8-sig")
        assert sender.run(port, "--post-secret-file", secrets)[0] == 0
    assert accepted(seen) == keys
    for one in seen:
        for secret in (NEW, OLD):
            assert standardwebhooks.Webhook(secret).verify(one.body, dict(one.headers))["id"] == one.headers["webhook-id"]
        for secret, body in ((OTHER, one.body), (NEW, json.dumps({**json.loads(one.body), "used": 1}))):
            with pytest.raises(standardwebhooks.WebhookVerificationError):
                standardwebhooks.Webhook(secret).verify(body, dict(one.headers))
    first, again = seen[0].headers, seen[1].headers
    assert first["webhook-id"] == again["webhook-id"] and int(first["webhook-timestamp"]) < int(again["webhook-timestamp"])
