#!/usr/bin/env bash
# Runs the index's tests on an Arm processor that QEMU emulates: all of them take a quarter of an hour.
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
exec "$emulator" bin/Release/net10.0/linux-arm64/MiniMilvus.Index.Tests "$@"
