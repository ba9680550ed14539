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
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
      - uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476 # v3.0.0
        with: {init-shell: none, generate-run-shell: false}
      - id: all
        if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
        shell: bash
        run: |
          micromamba create -qy -p "$RUNNER_TEMP/python" --override-channels -c conda-forge python=3.15
          listed=$(PATH=$RUNNER_TEMP/python/bin:$PATH scripts/test --list)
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
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with: {fetch-depth: 0} # the checks ask what has changed
      - uses: actions/cache@27d5ce7f107fe9357f9df03efb73ab90386fccae # v5.0.5
        with:
          path: |
            /cache/ccache
            /cache/brigade/checks
          key: ${{ matrix.piece }}-${{ github.sha }}
          restore-keys: |
            ${{ matrix.piece }}-
            change-
      - uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476 # v3.0.0
        with: {init-shell: none, generate-run-shell: false}
      - run: git config --global --add safe.directory "$PWD" && scripts/toolchains --clients
      - run: .ci/run
        if: matrix.piece == 'change'
      - run: scripts/test --strict ${{ matrix.piece }}
        if: matrix.piece != 'change'
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        if: failure()
        with:
          name: logs-${{ matrix.piece }}
          path: build/test-logs
