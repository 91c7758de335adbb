name: Nightly

on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  nightly:
    runs-on: ubuntu-24.04
    container:
      image: golang:1.27-bookworm
      options: --privileged # power cuts use loop devices, and partitions use network namespaces
    timeout-minutes: 360
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
      - uses: ./.github/setup
      - run: apt-get install -y -qq --no-install-recommends debootstrap e2fsprogs ganglia-monitor krb5-admin-server krb5-kdc pgbouncer qemu-user
      - run: go tool task nightly
      - if: always()
        uses: actions/upload-artifact@v4
        with:
          name: coverage
          path: |
            bin/coverage/index.html
            bin/coverage/packages.txt
