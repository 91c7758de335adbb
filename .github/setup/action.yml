name: Set up
description: Installs the toolchains that the tools task does not, in a Debian container.
runs:
  using: composite
  steps:
    - shell: bash
      run: |
        git config --global --add safe.directory "$PWD"
        apt-get update -qq
        apt-get install -y -qq --no-install-recommends bzip2 unzip zstd
    - uses: actions/setup-node@v5
      with:
        node-version: 26
    - uses: actions/setup-python@v6
      with:
        python-version: |
          3.11
          3.14
          3.15
    - uses: actions/setup-java@v5
      with:
        distribution: temurin
        java-version: 25
    - uses: stCarolas/setup-maven@v5
      with:
        maven-version: 3.10.3
    - uses: dtolnay/rust-toolchain@stable
      with:
        components: clippy, rustfmt
    - uses: mamba-org/setup-micromamba@v2
      with:
        init-shell: none
    - uses: actions/cache@v4
      with:
        path: |
          ~/.cache/go-build
          /go/pkg/mod
        key: go-${{ github.job }}-${{ hashFiles('**/go.sum') }}
        restore-keys: go-${{ github.job }}-
