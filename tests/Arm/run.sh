#!/usr/bin/env bash
# Runs the index's tests on an Arm processor that QEMU emulates: all of them take half an hour.
#   tests/Arm/run.sh [--prebuilt] [CLASS...]    --prebuilt: the Release build of the solution is up to date
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")"
libraries=/usr/aarch64-linux-gnu
if ! emulator=$(command -v qemu-aarch64-static || command -v qemu-aarch64) || [ ! -e "$libraries/lib/libstdc++.so.6" ]; then
  echo "needs QEMU's user emulation and Arm's C and C++ libraries (Debian: qemu-user libc6-arm64-cross libstdc++6-arm64-cross)"
  echo "0 passed, 0 failed, 1 skipped"
  exit 0
fi

dependencies=''
if [ "${1:-}" = --prebuilt ]; then dependencies=--no-dependencies; shift; fi
dotnet build Arm.csproj -c Release -m:1 $dependencies -p:Arm=true -p:RunAnalyzers=false --nologo -v quiet
# Code that .NET writes through a second view of its memory is not seen by the emulator, which goes on with the old.
export QEMU_LD_PREFIX=$libraries DOTNET_EnableWriteXorExecute=0
program=bin/Release/net11.0/linux-arm64/MiniMilvus.Index.Tests
[ $# = 0 ] || exec "$emulator" $program "$@"

# QEMU 7.2 never frees 0.3 MB per thread and 3 MB per graph's address space, so a single process would need more than 20 GB.
slice=${MINIMILVUS_SLICE:-1/1}
unset MINIMILVUS_SLICE # Otherwise SuiteFramework would divide each part again.
for part in $(seq $((${slice%/*} - 1)) "${slice#*/}" 15); do
  "$emulator" $program --part "$(printf %x "$part")" || exit
done | awk '/^[0-9]+ passed, / { passed += $1; failed += $3; skipped += $5; next } { print }
  END { printf "%d passed, %d failed, %d skipped\n", passed, failed, skipped }'
