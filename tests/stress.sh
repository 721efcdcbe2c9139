#!/usr/bin/env bash
# Repeats tests while busy loops compete for every core, which exposes races that an idle machine hides.
#   tests/stress.sh [-n ROUNDS] SUITE [FILTER]     one suite, such as Proxy.Tests; FILTER as for `dotnet test --filter`
#   tests/stress.sh [-n ROUNDS] --changed [COMMIT]  the test classes whose files differ from COMMIT (default: HEAD)
#   tests/stress.sh [-n ROUNDS] --fast              all that `dotnet test` runs
# It runs 10 rounds by default, and stops at the first failure.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

usage_error() { sed -n '3,6s/^# \{0,1\}//p' tests/stress.sh >&2; exit 2; }
rounds=10
if [ "${1:-}" = -n ]; then
  [[ ${2:-} =~ ^[1-9][0-9]*$ ]] || usage_error
  rounds=$2
  shift 2
fi

# Each run is a line "PROJECT FILTER". The repository's root stands for the fast suite.
case "${1:-}" in
  --fast) runs=. ;;
  --changed)
    runs=$({ git diff --name-only --diff-filter=d "${2:-HEAD}" -- tests; git ls-files --others --exclude-standard tests; } |
      awk -F/ '$NF ~ /Tests(\..*)?\.cs$/ { sub(/\..*/, "", $NF); filter[$2] = filter[$2] "|FullyQualifiedName~." $NF "." }
        END { for (suite in filter) print "tests/" suite, substr(filter[suite], 2) }')
    [ -n "$runs" ] || { echo "stress.sh: no test class differs from ${2:-HEAD}" >&2; exit 2; } ;;
  *) [ -f "tests/${1:-}/${1:-}.csproj" ] || usage_error; runs="tests/$1 ${2:-}" ;;
esac

while read -r project _; do
  dotnet build "$project" --nologo -v quiet < /dev/null
done <<< "$runs"

# The server builds indexes at nice 15, and anything of higher priority would starve those builds instead of merely delaying them.
renice 15 $$ > /dev/null 2>&1 || true
log=$(mktemp)
trap 'kill $(jobs -p) 2> /dev/null; rm -f "$log"' EXIT
for _ in $(seq "$(getconf _NPROCESSORS_ONLN)"); do
  while kill -0 $$ 2> /dev/null; do :; done &
done

for round in $(seq "$rounds"); do
  while read -r project filter; do
    [ "$project" = . ] || filter=${filter:-FullyQualifiedName~MiniMilvus} # Without a filter, the slow tests are left out.
    dotnet test "$project" --no-build ${filter:+--filter "$filter"} < /dev/null > "$log" 2>&1 ||
      { cat "$log"; echo "FAILED in round $round: $project"; exit 1; }
  done <<< "$runs"
  echo "Round $round of $rounds passed, at $SECONDS s"
done
