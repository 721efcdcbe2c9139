# Builds the files of a release. For a tag, it attaches them to a draft. Nothing is pushed to a package feed or an image registry.
name: release
on:
  push:
    tags: ['v*']
  workflow_dispatch:

permissions:
  contents: read

jobs:
  build:
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
        step: [packages, server, native, image, chart]
        exclude: # These files are the same on every processor.
          - { runner: ubuntu-24.04-arm, step: packages }
          - { runner: ubuntu-24.04-arm, step: chart }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # Package versions depend on the history and the tags.
      - name: The tag matches the version
        if: github.ref_type == 'tag'
        run: test "$GITHUB_REF_NAME" = "v$(./release.sh version)"
      - uses: actions/setup-dotnet@v6
        with:
          dotnet-version: 11.0.x
      - run: ./release.sh ${{ matrix.step }}
      - uses: actions/upload-artifact@v7
        with:
          name: ${{ matrix.step }}-${{ runner.arch }}
          path: out/release
          if-no-files-found: error

  draft:
    if: github.ref_type == 'tag'
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          merge-multiple: true
      - run: gh release create "$GITHUB_REF_NAME" ./* --draft --verify-tag --notes 'See CHANGELOG.md.'
        env:
          GH_REPO: ${{ github.repository }}
          GH_TOKEN: ${{ github.token }}
