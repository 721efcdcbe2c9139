#!/usr/bin/env bash
# Builds, runs `dotnet test` and then the tests that it leaves out, and prints a summary.
#   ./test.sh [OPTION…] [SUITE…]
#   SUITE          only this row of tests/suites.txt, such as Proxy.Tests or just Proxy; with --long also one slice, such as EndToEnd:3
#   --quick        only `dotnet test`, or the named suites without their slow tests
#   --long         add the long tests, all mutations, the checks of a release and new seeds, in slices; run it again to resume
#   --list         print the suites or slices instead of running them
#   --install      install missing tools, which CONTRIBUTING.md lists
#   --require-all  fail if a test is skipped because a tool is missing
#   --analyzers    build with the analyzers and the formatting rules, as CI does
#   --native       publish the native server and run the end-to-end tests against it
#   --composite    the same with the composite server, which the image ships; the default with --long
#   --mutations    break the code and require the named tests to fail (tests/Mutations); =ci: only those marked for CI
#   --containers   only build the image and run both Compose profiles, with Docker or else with Podman (tests/Containers)
set -uo pipefail
shopt -s nullglob
# This script must work in bash 3.2 (macOS) and Git Bash (Windows), which lack timeout and pkill respectively.
# In braces: bash reads all of it before it runs any of it, so an edit during a run changes nothing.
{
cd "$(dirname "${BASH_SOURCE[0]}")" || exit 1

table() { awk -v suite="$1" -v column="$2" '(suite == "" ? /^[A-Z]/ : $1 == suite) {print $column}' tests/suites.txt; }
is_script() { [[ $1 =~ ^(Arm|Mutations|Spec)(:|$) ]]; }
project_of() { [ "$1" = Native ] && echo EndToEnd || echo "$1"; }
usage_error() { echo "test.sh: $*" >&2; exit 2; }
quick='' long='' only_list='' named='' install='' require_all='' analyzers=false server='' mutations='' containers=''
for argument in "$@"; do
  case "$argument" in
    --quick) quick=1 ;;
    --long) long=long; export MINIMILVUS_LONG=1 ;;
    --list) only_list=1 ;;
    --install) install=1 ;;
    --require-all) require_all=1 ;;
    --analyzers) analyzers=true ;;
    --native) server=Native ;;
    --composite) server=Composite ;;
    --mutations) mutations=all ;;
    --mutations=ci) mutations=ci ;;
    --containers) containers=1 ;;
    -h | --help) sed -n '2,14s/^# \{0,1\}//p' test.sh; exit 0 ;;
    -*) usage_error "unknown option '$argument' (see --help)" ;;
    *)
      name=$(basename "${argument%%:*}" .csproj) slice=${argument#"${argument%%:*}"}
      name=$(table '' 1 | grep -ixF -e "$name" -e "$name.Tests") ||
        usage_error "unknown suite '$argument'; expected one of:" $(table '' 1 | sort)
      [ -z "$slice" ] || grep -qxF -e "${slice#:}" <<< "$(seq "$(table "$name" 3)")" || usage_error "unknown slice '$argument' (see --list)"
      named+=" $name$slice" ;;
  esac
done
[ -z "$containers" ] || [ "$named$server$quick$long$mutations$analyzers" = false ] ||
  usage_error "--containers cannot be combined with other tests"
[ "$quick${MINIMILVUS_LONG:-}" != 11 ] || usage_error "--quick cannot be combined with --long or MINIMILVUS_LONG=1"
[[ -n $long || $named != *:* ]] || usage_error "only --long has slices"

jobs=''
for name in $(table '' 1); do
  case "$name" in
    Mutations) asked=$mutations usual=$long ;;
    Arm | Native) asked='' usual=$long ;;
    *) asked='' usual=1 ;;
  esac
  for job in $([ -z "$long" ] && echo "$name" || seq -f "$name:%g" "$(table "$name" 3)"); do
    [[ -n $asked || (-n $usual && -z $named$quick) || "$named " =~ \ ($name|$job)\  ]] && jobs+=" $job"
  done
done
[[ -z $long || $jobs != *EndToEnd* ]] || server=${server:-Composite}
[ -z "$only_list" ] || { printf '%s\n' $jobs; exit 0; }

export DOTNET_NOLOGO=1 DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_CLI_UI_LANGUAGE=en
export $(sed -nE 's/^ *"([A-Z][A-Za-z0-9_]+)": "(.*)".*/\1=\2/p' tests/launchSettings.json)
for tool in minio actionlint llama kubernetes peers; do PATH+=:${XDG_CACHE_HOME:-$HOME/.cache}/minimilvus/$tool/bin; done
# The server builds indexes at nice 15 (BackgroundThread.Files), and tests at a higher priority would starve those builds.
# The tests therefore run at 15 as well: 10 from here, and 5 more from run_job.
renice 10 $$ > /dev/null 2>&1
started=$SECONDS stage='' workers=''
results=$(mktemp -d "${TMPDIR:-/tmp}/minimilvus-test.XXXXXX")
mkdir -p obj && touch "$results/failures"
# One compiler for all projects: starting one for each takes longer than their compiling.
export UseSharedCompilation=true SharedCompilationId=$(basename "$results")-compiler
stop_compiler() { pkill -f "VBCSCompiler.*$SharedCompilationId" 2> /dev/null; rm -f "/tmp/$SharedCompilationId"; } # the latter is its socket
selection=obj/$(basename "$results").slnf
trap 'stop_compiler; for pid in $workers; do pkill -P $pid; kill $pid; done 2> /dev/null; rm -rf "$results" "$selection"' EXIT

step() { printf '\n== %s (at %d s)\n' "$1" $((SECONDS - started)); }
list() { awk -v title="$1:" 'NR == 1 {print title} {print "  " $0}'; }
columns() { awk '{printf "%-44s%s", $0, NR % 3 ? "" : "\n"} END {if (NR % 3) print ""}'; }
# A stage's CPU time is that of the whole machine, because the compiler server is not a child process. Only Linux reports it.
machine_cpu() { awk '{print int(($2 + $3 + $4 + $7 + $8) / 100); exit}' /proc/stat 2> /dev/null; }
end_stage() {
  [ -z "$stage" ] || echo "$stage $((SECONDS - stage_began))${stage_cpu:+/$(($(machine_cpu) - stage_cpu))}" >> "$results/stages"
}
begin_stage() { end_stage; stage=$1 stage_began=$SECONDS stage_cpu=$(machine_cpu); step "$1"; }
fail() { echo "$1" >> "$results/failures"; echo "FAILED: $1"; }

finish() {
  printf '\n'
  end_stage
  columns < "$results/stages" | list 'Stages, wall/CPU seconds'
  cat /dev/null "$results"/*.time | while read -r job user system; do
    cpu=$((user + system)) budget=$([ -n "$named$long" ] || table "$job" 2)
    echo "$job $cpu${budget:+/$budget}$([ "$cpu" -le "${budget:-$cpu}" ] || echo ' OVER BUDGET')"
  done | sort -k2,2nr | columns | list 'Suites, CPU seconds/budget'
  list Failures < "$results/failures" # CI may show only the end of the output.
  echo "Took $((SECONDS - started)) s"
  # A test program ends with one line for each count, and a script with one line for all.
  awk '/^  (succeeded|failed|skipped): [0-9]+/ { count[$1] += $2 }
    /^[0-9]+ passed, [0-9]+ failed, [0-9]+ skipped$/ { count["succeeded:"] += $1; count["failed:"] += $3; count["skipped:"] += $5 }
    END { printf "%d passed, %d failed, %d skipped\n", count["succeeded:"], count["failed:"], count["skipped:"] }' /dev/null "$results"/*.out
  [ ! -s "$results/failures" ]
  exit $?
}

build() { # stage, arguments of dotnet
  begin_stage "$1"
  dotnet "${@:2}" -c Release --nologo -v quiet > "$results/build.log" 2>&1 && return
  grep -E 'error|warn' "$results/build.log" | sort -u | head -30
  fail "$1"
  return 1
}

is_in_first_tier() { grep -qF "\\$1.csproj" MiniMilvus.sln; }
filter_of() { # a suite; without a filter, a test program would leave out its slow tests
  local filter='FullyQualifiedName~MiniMilvus'
  if [ -n "$quick" ]; then filter='Speed!=Slow'; elif [ -z "$named$long" ] && is_in_first_tier "$1"; then filter='Speed=Slow'; fi
  [ "$1" != Native ] || filter+='&FullyQualifiedName!~PackageTests&FullyQualifiedName!~WineTests' # They build their own programs.
  grep -sq avx512f /proc/cpuinfo || filter+='&Processor!=AVX-512'
  echo "$filter"
}

run_job() { # a suite, a slice or dotnet-test
  local name=${1%:*} log=$results/${1/:/-}.out begun=$SECONDS run='nice -n 5' seconds=1800 status
  local TIMEFORMAT="$1 %0U %0S" project=$(project_of "$name")
  local options=(--no-ansi --show-slowest-tests 3 ${require_all:+--fail-skips on})
  [ "$name" != Native ] || local -x MINIMILVUS_NATIVE=$results/Native-server/minimilvus
  [ -z "$long" ] || local -x MINIMILVUS_SLICE=${1#*:}/$(table "$name" 3)
  # Except for slices, the limit only ends what hangs.
  [ -n "$long" ] || seconds=2700
  if [ -z "$long" ] && { is_script "$name" || [ "${MINIMILVUS_LONG:-}" = 1 ]; }; then seconds=28800; fi
  # It computes for minutes on one thread, which would get too small a share of the cores at equal priority.
  [ "$name" != Simulation ] || run=''
  command -v timeout > /dev/null && run+=" timeout --kill-after=30 ${MINIMILVUS_TEST_TIMEOUT:-$seconds}"
  {
    time case "$name" in
      dotnet-test) $run dotnet test "${options[@]}" ;;
      Arm) $run env -u MINIMILVUS_LONG tests/Arm/run.sh ;;
      Mutations) $run env -u MINIMILVUS_LONG tests/Mutations/run.sh --prebuilt $([ "$mutations" = ci ] && echo --ci) ;;
      Spec) $run spec/check.sh ;;
      *) $run dotnet "tests/$project/bin/Release/net11.0/MiniMilvus.$project.dll" --filter "$(filter_of "$name")" "${options[@]}" ;;
    esac > "$log" 2>&1 < /dev/null
  } 2> "${log%.out}.time"
  status=$?
  if [ "$status" = 0 ] && [ -n "$require_all" ] && grep -q '^needs ' "$log"; then status=1; fi # A script lacks a tool.
  echo "$(step "$1, $((SECONDS - begun)) s"; sed -E '/^Using launch settings|^Running tests from|^$/d' "$log" | cut -c1-400 | tail -200)"
  [ "$status" != 0 ] || return 0
  fail "$1: $([ "$status" = 124 ] && echo 'reached its time limit' || echo "exit code $status")"
  grep -E -A6 '^(failed |FAILED: |needs )' "$log" | head -40 | cut -c1-300 | sed 's/^/  /' >> "$results/failures"
  return 1
}

work() { # Runs the jobs that no other worker has claimed.
  local job
  for job in $jobs; do
    if [ -z "$named" ] && is_in_first_tier "$job" && ! grep -rqF --include='*.cs' 'Trait("Speed"' "tests/$job"; then continue; fi
    if mkdir "$results/$job.claimed" 2> /dev/null; then run_job "$job"; fi
  done
}

have_sdk() { dotnet --list-sdks 2> /dev/null | grep '^11\.' > /dev/null; }
find_sdk() {
  have_sdk || export DOTNET_ROOT="$HOME/.dotnet" PATH="$HOME/.dotnet:$PATH"
  have_sdk || { [ -n "$install" ] && .ci/install sdk && hash -r && have_sdk; } ||
    { fail "the .NET SDK 11 is missing: run ./test.sh --install, or see https://dotnet.microsoft.com/download/dotnet/11.0"; finish; }
}

begin_stage "Set up"
if [ -n "$containers" ]; then
  if [ "$(tests/Containers/run.sh --engine)" = podman ] && [ "$(id -u)" = 0 ]; then find_sdk; podman=podman; fi
  [ -z "$install" ] || .ci/install containers ${podman:-}
  begin_stage "Containers"
  tests/Containers/run.sh 2>&1 | tee "$results/Containers.out" || fail Containers
  [ -z "$require_all" ] || ! grep -q '^needs ' "$results/Containers.out" || fail "Containers: a tool is missing"
  grep '^Engine: ' "$results/Containers.out"
  finish
fi
find_sdk
if [[ -n $install && -z $quick ]]; then .ci/install tools $long $([[ $jobs = *Arm* ]] && echo arm); fi > "$results/setup.log" 2>&1 &

solution=tests/Everything.sln projects=$(for job in $jobs; do is_script "$job" || project_of "${job%:*}"; done | uniq)
if [[ -n $named && ! $jobs =~ Mutations && ! (-n $long && $jobs =~ EndToEnd|Native) ]]; then # The long end-to-end tests run other suites.
  solution=$selection
  printf '{"solution":{"path":"../tests/Everything.sln","projects":[%s]}}\n' \
    "$(for name in ${projects:-Support}; do printf '"%s/%s.csproj"\n' "$name" "$name"; done | paste -sd, -)" > "$selection"
elif [ -n "$quick" ] && [ -z "$jobs" ]; then
  solution=MiniMilvus.sln
else
  export MINIMILVUS_PREBUILT=1
fi
build Build build "$solution" -p:ShouldUnsetParentConfigurationAndPlatform=false -p:RunAnalyzers=$analyzers
wait
cat "$results/setup.log"
[ ! -s "$results/failures" ] || finish
for kind in $(printf '%s\n' $server $([[ $jobs != *Native* ]] || echo Native) | uniq); do
  build "$kind server" publish src/Host -p:$kind=true -p:BuildProjectReferences=false -o "$results/$kind-server" || finish
done
[ -z "$server" ] || export MINIMILVUS_NATIVE=$results/$server-server/minimilvus
# Without the native launcher: its pack for a foreign platform is a download that not every feed has.
[[ "$jobs " != *" Native:1 "* ]] || for rid in win-x64 osx-arm64; do
  build "Cross-build for $rid" build src/Host --no-dependencies -m:1 -p:ServerRuntime=$rid -p:SelfContained=false -p:UseAppHost=false
done

if [ -n "$long" ]; then
  begin_stage "Tests"
  # A slice's result holds only for the same sources and options.
  progress=obj/long-$({ echo "$server,$require_all,$mutations"; git rev-parse HEAD; git diff HEAD
    git ls-files --others --exclude-standard | git hash-object --stdin-paths; } 2> /dev/null | cksum | cut -d' ' -f1)
  forget() { grep -svxF "$(printf '%s\n' "$@")" "$progress" > "$progress.new"; mv "$progress.new" "$progress"; }
  for job in $jobs; do
    if [[ "$named " != *" $job "* ]] && grep -sqxF "$job" "$progress"; then echo "$job passed earlier ($progress)"; continue; fi
    if run_job "$job"; then echo "$job" >> "$progress"; else forget "$job"; fi
  done
  [[ $named = *:* || -s $results/failures ]] || forget $jobs # A complete run starts over next time.
  finish
fi
if [ -z "$named" ]; then
  begin_stage "dotnet test"
  run_job dotnet-test
fi
begin_stage "Other tests"
for _ in 1 2 3; do # Many tests wait, so it takes three jobs to keep two cores busy.
  work &
  workers+=" $!"
done
wait
workers=''
finish
}
