# A change gets .ci/run. Each night, every piece of tests/pieces.toml runs.
name: check
on:
  pull_request:
  push: {branches: [main]}
  schedule: [{cron: "17 2 * * *"}]
  workflow_dispatch:
permissions: {contents: read}
jobs:
  choose:
    runs-on: ubuntu-24.04
    outputs:
      pieces: ${{ steps.all.outputs.pieces || '["change"]' }}
    steps:
      - uses: actions/checkout@11bd71901bbe5b1630ceea73d27597364c9af683 # v4.2.2
      - id: all
        if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
        shell: bash
        run: |
          listed=$(scripts/test --list)
          pieces=$(grep -oE '^\w+' <<<"$listed" | jq -Rnc '[inputs]')
          echo "pieces=$pieces" >>"$GITHUB_OUTPUT"

  check:
    needs: choose
    strategy:
      fail-fast: false
      matrix:
        piece: ${{ fromJSON(needs.choose.outputs.pieces) }}
    runs-on: ubuntu-24.04
    # Tests make namespaces and mounts.
    container: {image: "debian:bookworm-20250520", options: --privileged --init}
    timeout-minutes: 90
    env:
      XDG_CACHE_HOME: /cache
      CCACHE_MAXSIZE: 400M
    steps:
      - run: apt-get update -qq && apt-get install -y -qq --no-install-recommends ca-certificates git zstd
      - uses: actions/checkout@11bd71901bbe5b1630ceea73d27597364c9af683 # v4.2.2
        with: {fetch-depth: 0} # the checks ask what has changed
      - uses: actions/cache@5a3ec84eff668545956fd18022155c47e93e2684 # v4.2.3
        with:
          path: |
            /cache/ccache
            /cache/brigade/checks
          key: ${{ matrix.piece }}-${{ github.sha }}
          restore-keys: |
            ${{ matrix.piece }}-
            change-
      - uses: mamba-org/setup-micromamba@v2
        if: contains(fromJSON('["change", "clients", "long_clients", "proxies", "deploy", "scripts"]'), matrix.piece)
        with: {init-shell: none, generate-run-shell: false}
      - run: git config --global --add safe.directory "$PWD"
      - run: .ci/run
        if: matrix.piece == 'change'
      - run: scripts/test --strict ${{ matrix.piece }}
        if: matrix.piece != 'change'
      - uses: actions/upload-artifact@ea165f8d65b6e75b540449e92b4886f43607fa02 # v4.6.2
        if: failure()
        with:
          name: logs-${{ matrix.piece }}
          path: build/test-logs
