#!/usr/bin/env bash
# Runs the index's tests on an Arm processor that QEMU emulates: all of them take half an hour.
#   tests/Arm/run.sh [OPTION...]    options of the test program, such as --filter KernelTests
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../Index.Tests"
libraries=/usr/aarch64-linux-gnu
if ! emulator=$(command -v qemu-aarch64-static || command -v qemu-aarch64) || [ ! -e "$libraries/lib/libstdc++.so.6" ]; then
  echo "needs QEMU's user emulation and Arm's C and C++ libraries (Debian: qemu-user libc6-arm64-cross libstdc++6-arm64-cross)"
  echo "0 passed, 0 failed, 1 skipped"
  exit 0
fi

dotnet build -m:1 -p:Arm=true -p:RunAnalyzers=false --nologo -v quiet
# Code that .NET writes through a second view of its memory is not seen by the emulator, which goes on with the old.
export QEMU_LD_PREFIX=$libraries DOTNET_EnableWriteXorExecute=0 TESTINGPLATFORM_TELEMETRY_OPTOUT=1
run() { "$emulator" bin/Release/net11.0/linux-arm64/MiniMilvus.Index.Tests --parallel none "$@"; }
[ $# = 0 ] || { run "$@"; exit; }

# QEMU 7.2 never frees 0.3 MB per thread and 3 MB per graph's address space, so a single process would need more than 20 GB.
slice=${MINIMILVUS_SLICE:-1/1}
for part in $(seq "${slice%/*}" "${slice#*/}" 16); do
  MINIMILVUS_SLICE=$part/16 run --filter-not-trait Processor=AVX-512
done
