name: weir

on: [push, pull_request]

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v5
        with:
          repository: weirstream/weir # add ref to pin the version of your servers
          path: weir
      - uses: actions/setup-go@v6
        with:
          go-version-file: weir/go.mod
          cache-dependency-path: weir/go.sum
      - run: CGO_ENABLED=0 go install -tags grpcnotrace ./platform/cmd/weir
        working-directory: weir
      - uses: actions/checkout@v5
        with:
          path: project
      - run: weir test
        working-directory: project
