name: ci
on:
  push:
  pull_request:

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # The rolling upgrade builds the previous release.
      - uses: actions/setup-dotnet@v4
        with:
          dotnet-version: 10.0.x
      - uses: actions/setup-node@v4
        with:
          node-version: 20
      - uses: mamba-org/setup-micromamba@v2 # for MinIO
      # As root: tests of full and failing disks mount their own.
      - run: sudo -E env "PATH=$PATH" .ci/run
      - name: Quantized search with narrower SIMD registers and without SIMD
        run: for off in AVX512 AVX2 HWIntrinsic; do sudo -E env "PATH=$PATH" "DOTNET_Enable$off=0" dotnet test tests/Index.Tests --filter FullyQualifiedName~Quantized || exit 1; done

  quick:
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-latest, windows-latest, macos-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-dotnet@v4
        with:
          dotnet-version: 10.0.x
      - run: dotnet test
      - run: dotnet build -c Release
      - name: The index on Arm
        if: matrix.os == 'macos-latest'
        run: dotnet test tests/Index.Tests --filter Speed=Slow

  containers:
    runs-on: ubuntu-latest
    timeout-minutes: 40
    steps:
      - uses: actions/checkout@v4
      - run: ./test.sh --containers
