"""A billing service in Go, whose client oapi-codegen generates from docs/openapi.yaml, reads a bill from a real node."""

import os
import pathlib
import shutil
import subprocess

import pytest
from lib.decisions import decided
from lib.nodes import LIBRARIES, cluster

MODULE = LIBRARIES / "oapi-codegen"
DESCRIPTION = pathlib.Path(__file__).resolve().parents[2] / "docs/openapi.yaml"
USED = 987_654_321  # float32 has no such number
SERVICE = """package main

import (
	"context"
	"fmt"
	"os"
)

func main() {
	client, err := NewClientWithResponses(os.Args[1])
	if err != nil {
		panic(err)
	}
	reply, err := client.ListUsageWithResponse(context.Background(), "tokens", nil)
	if err != nil {
		panic(err)
	}
	fmt.Printf("%.0f", reply.JSON200.Keys[0].Used)
}
"""


@pytest.mark.skipif(not MODULE.exists(), reason="oapi-codegen is not installed")
def test_generated_client_reads_a_large_bill_exactly(tmp_path: pathlib.Path) -> None:
    def go_run(*words: str) -> str:
        return subprocess.run(["go", "run", *words], cwd=tmp_path, check=True, stdout=subprocess.PIPE, text=True,
                              env={**os.environ, "GOPROXY": "off", "GOMODCACHE": str((MODULE / "modules").resolve())}).stdout

    for name in ("go.mod", "go.sum"):
        shutil.copy(MODULE / name, tmp_path)
    client = go_run("github.com/oapi-codegen/oapi-codegen/v2/cmd/oapi-codegen", "-generate", "types,client", "-package", "main",
                    str(DESCRIPTION))
    assert client.count("float32") == 0, "each `type: number` needs `format: double`"
    (tmp_path / "client.go").write_text(client)
    (tmp_path / "main.go").write_text(SERVICE)
    with cluster(1, "--shards", "1", limits=f"limits: [{{name: tokens, per: key, window: year, burst: {USED}, mode: strict}}]") as (node,):
        assert decided(node, {"limit": "tokens", "key": "acme", "cost": USED})[0] == 200
        assert go_run(".", f"http://{node.http}") == str(USED)
