#!/usr/bin/env bash
# Checks each model exhaustively, and requires the counterexample that README.md names for each removed safeguard.
#   spec/check.sh            ends with one line "N passed, N failed, N skipped"; MINIMILVUS_LONG=1 adds larger bounds
#   spec/check.sh NO_WAIT    prints the shortest counterexample without that safeguard
set -uo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
if ! hash spin gcc 2> /dev/null; then
  printf 'needs spin and gcc: run ./test.sh --install\n0 passed, 0 failed, 1 skipped\n'
  exit 0
fi
work=$(mktemp -d "${TMPDIR:-/tmp}/minimilvus-spec.XXXXXX")
trap 'rm -rf "$work"' EXIT
cp "$here"/*.pml "$work" && cd "$work" || exit 1
passed=0 failed=0
pass() { passed=$((passed + 1)); echo "passed: $1"; }
fail() { failed=$((failed + 1)); head -20 result; echo "FAILED: $1"; }

flags() { grep -oE 'NO_[A-Z_]+' "$1" | sort -u; }
defines() { flags "$1" | awk -v removed="$2" '{print "-D" $0 "=" ($0 == removed)}'; }

# A process may block forever (-E): it is fenced, or the model has reached its bound.
search() { # model, removed safeguard, compiler option, bounds
  { spin $(defines "$1" "$2") "${@:4}" -a "$1" && gcc -w -DSAFETY -DMEMLIM=3000 "$3" -o pan pan.c && ./pan -E -n -b -w22; } > result 2>&1
}

verify() { # model, bounds
  if search "$1" '' -O1 "${@:2}" && grep -q 'errors: 0' result && ! grep -qE 'not completed|too small|MEMLIM' result; then
    pass "$*: $(awk '/states, stored/{print $1}' result) states"
  else
    fail "$*: expected a complete search without errors"
  fi
}

refute() { # model, safeguard
  search "$1" "$2" -DBFS
  local violated=$(sed -nE 's/.*assertion violated +!\(([a-zA-Z]+)\).*/\1/p' result)
  if [ -n "$violated" ] && grep -q "^| \[\`$2\`\].* | \`$violated\` |" "$here/README.md"; then
    pass "$1 with $2: $violated"
  else
    fail "$1 with $2: expected the violation that README.md names, found ${violated:-none}"
  fi
}

if [ $# -gt 0 ]; then
  for model in *.pml; do
    grep -qxF -e "$1" <<< "$(flags "$model")" || continue
    search "$model" "$1" -DBFS || { cat result; exit 1; }
    ./pan -S | sed '/assertion violated/q'
    exit 0
  done
  echo "check.sh: unknown safeguard '$1' (see spec/README.md)" >&2
  exit 2
fi

for model in *.pml; do
  verify "$model"
  for flag in $(flags "$model"); do refute "$model" "$flag"; done
done
if [ "${MINIMILVUS_LONG:-}" = 1 ]; then
  verify log.pml -DBLOCKS=3
  verify ownership.pml -DSLOTS=6
  verify ownership.pml -DSLOTS=4 -DSERVERS=3
fi
echo "$passed passed, $failed failed, 0 skipped"
[ "$failed" = 0 ]
