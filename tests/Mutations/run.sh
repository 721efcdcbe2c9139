#!/usr/bin/env bash
# Turns on one bug at a time, and requires the tests named in its patch to fail. Ends with "N passed, N failed, N skipped".
#   tests/Mutations/run.sh [--prebuilt] [--ci] [NAME…]    all of tests/Mutations/*.patch, or those named
#   --prebuilt                   as the first argument: the Release build of the solution is up to date
#   --ci                         the patches marked '# ci: yes'
#   MINIMILVUS_SLICE=i/n         only the i-th of n shares of the selection, counted from 1
#   MINIMILVUS_MUTATION_TIMEOUT  seconds for one test (600); a build may take three times as long
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
export DOTNET_NOLOGO=1 DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_CLI_UI_LANGUAGE=en DOTNET_TieredPGO=0 DOTNET_EnableWriteXorExecute=0
runner=tests/Mutations/bin/Release/net11.0/MiniMilvus.Mutations.dll
if [ "${1:-}" != --prebuilt ] || [ ! -f "$runner" ]; then
  log=$(dotnet build tests/Mutations -c Release -v quiet 2>&1) ||
    { printf '%s\nFAILED: the build of the runner\n0 passed, 1 failed, 0 skipped\n' "$log"; exit 1; }
fi
exec dotnet "$runner" "$@"
