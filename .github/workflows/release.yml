# A tag v1.2.3 makes a release of that version: packages and programs for both processors, built twice and the same both
# times, and an image.
name: release
on: {push: {tags: ["v*"]}}
permissions: {contents: read}
env:
  IMAGE: ghcr.io/${{ github.repository }}
jobs:
  # No two profiles are the same, so both builds of a processor share one.
  profile:
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    container: {image: "debian:bookworm-20250520"}
    timeout-minutes: 60
    steps:
      - run: apt-get update -qq && apt-get install -y -qq --no-install-recommends ca-certificates git
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
      - uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476 # v3.0.0
        with: {init-shell: none, generate-run-shell: false}
      - run: git config --global --add safe.directory "$PWD" && scripts/toolchains
      - run: scripts/setup && scripts/profile profile.tar
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        with:
          name: profile-${{ matrix.runner }}
          path: profile.tar
          if-no-files-found: error

  build:
    needs: profile
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
        build: [1, 2]
    runs-on: ${{ matrix.runner }}
    # The fresh Debian of tests/e2e/packages takes the rights.
    container: {image: "debian:bookworm-20250520", options: --privileged}
    timeout-minutes: 60
    steps:
      - run: apt-get update -qq && apt-get install -y -qq --no-install-recommends ca-certificates git
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          name: profile-${{ matrix.runner }}
          path: /tmp/profile
      - uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476 # v3.0.0
        with: {init-shell: none, generate-run-shell: false}
      - run: git config --global --add safe.directory "$PWD" && scripts/toolchains --clients
      - run: scripts/setup && scripts/release "$GITHUB_REF_NAME"
        env: {PROFILE: /tmp/profile/profile.tar}
      - run: scripts/install debootstrap systemd-container && tests/e2e/packages --release
        if: matrix.build == 1
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        with:
          name: ${{ matrix.runner }}-${{ matrix.build }}
          path: build/packages
          if-no-files-found: error

  publish:
    needs: build
    runs-on: ubuntu-24.04
    permissions: {contents: write, packages: write, id-token: write, attestations: write}
    env:
      GH_TOKEN: ${{ github.token }}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with: {path: built}
      - name: both builds are the same
        run: |
          mkdir packages
          for runner in ubuntu-24.04 ubuntu-24.04-arm; do
            diff "built/$runner-1/SHA256SUMS" "built/$runner-2/SHA256SUMS"
            cp "built/$runner-1"/* packages
          done
          (cd packages && rm SHA256SUMS && sha256sum -- * >SHA256SUMS)
      - uses: actions/attest-build-provenance@a2bbfa25375fe432b6a289bc6b6cd05ecd0c4c32 # v4.1.0
        if: github.event.repository.visibility == 'public' # most plans have no attestations for others
        with: {subject-path: "packages/*"}
      - name: image
        run: |
          scripts/image packages image
          docker login ghcr.io -u "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          docker buildx create --use
          docker buildx build --platform linux/amd64,linux/arm64 --push --tag "${IMAGE,,}:${GITHUB_REF_NAME#v}" image
      - run: gh release create "$GITHUB_REF_NAME" --verify-tag --generate-notes --notes "The image is ${IMAGE,,}:${GITHUB_REF_NAME#v}" packages/*
