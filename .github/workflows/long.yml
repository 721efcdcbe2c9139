name: long
on:
  schedule:
    - cron: '17 2 * * 6'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        # Split because a job may run for six hours at most.
        arguments:
          - --long EndToEnd
          - --native EndToEnd
          - --long Simulation
          - --long $(grep -l Microsoft.NET.Test.Sdk tests/*/*.csproj | grep -vE 'EndToEnd|Simulation')
          - --mutations --arm Tidy
    runs-on: ubuntu-latest
    timeout-minutes: 360
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # The rolling upgrades build earlier releases.
      - uses: actions/setup-dotnet@v4
        with:
          dotnet-version: 10.0.x
      - uses: actions/setup-node@v4
        with:
          node-version: 20
      - uses: mamba-org/setup-micromamba@v2 # for MinIO, Helm and Kubernetes
      # As root: tests of full and failing disks mount their own.
      - run: sudo -E env "PATH=$PATH" ./test.sh --require-all --install ${{ matrix.arguments }}
