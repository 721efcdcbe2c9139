name: ci
on:
  push:
  pull_request:

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-24.04 # Pinned: the tests need docker-compose, which the 26.04 image lacks.
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-dotnet@v6
        with:
          dotnet-version: 11.0.x
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - uses: mamba-org/setup-micromamba@v3 # for MinIO
      # As root: tests of full and failing disks mount their own.
      - run: sudo -E env "PATH=$PATH" .ci/run
      - name: Quantized search with narrower SIMD registers and without SIMD
        run: for off in AVX512 AVX2 HWIntrinsic; do sudo -E env "PATH=$PATH" "DOTNET_Enable$off=0" dotnet test tests/Index.Tests --filter Quantized || exit 1; done

  # The commands of the README, in each platform's default shell.
  readme:
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-24.04, windows-latest, macos-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-dotnet@v6
        with:
          dotnet-version: 11.0.x
      - run: dotnet run -c Release --project samples/Rag -- --no-page --ask "What is a timetick?"
      - run: dotnet test
      - run: dotnet run -c Release --project samples/Freshness -- --quick
      - run: dotnet run -c Release --project course -- check 1 --solution
      - run: dotnet pack src/packages.slnf -o ../hello/packages
      - run: cp src/Packages/local-packages.config ../hello/nuget.config
      - name: Save the README's program
        shell: bash
        run: awk '/^```/ {copy = /csharp/; next} copy' README.md > ../hello/hello.cs
      - run: |
          cd ../hello
          dotnet run hello.cs
      - run: dotnet build tests/Everything.sln -c Release
      - name: The index on Arm
        if: matrix.os == 'macos-latest'
        run: dotnet test tests/Index.Tests --filter Speed=Slow
      - name: The pipeline, which runs until it is stopped
        shell: bash
        run: |
          dotnet run -c Release --project samples/Pipeline -- --model hashing > pipeline.log &
          until grep -q 'up to date' pipeline.log; do kill -0 $!; sleep 2; done
          kill $!

  containers:
    runs-on: ubuntu-24.04
    timeout-minutes: 40
    steps:
      - uses: actions/checkout@v7
      - run: ./test.sh --containers
