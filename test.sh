#!/usr/bin/env bash
# Builds, runs `dotnet test` and then the tests that it leaves out, and prints a summary.
#   ./test.sh [OPTION…] [SUITE…]
#   SUITE          only this row of tests/suites.txt, such as Proxy.Tests or just Proxy; with --long also one slice, such as EndToEnd:3
#   --quick        only `dotnet test`, or the named suites without their slow tests
#   --long         add the long tests, all mutations, Arm, the native server and new seeds, in slices; run it again to resume
#   --list         print the suites or slices instead of running them
#   --install      install missing tools, which CONTRIBUTING.md lists
#   --require-all  fail if a test is skipped because a tool is missing
#   --analyzers    build with the analyzers and the formatting rules, as CI does
#   --native       publish the native server and run the end-to-end tests against it
#   --composite    the same with the composite server, which the image ships
#   --arm          also run the index tests on an emulated Arm processor, in half an hour; =ci: only the kernels
#   --mutations    break the code and require the named tests to fail (tests/Mutations); =ci: only those marked for CI
#   --containers   only build the image and run both Compose profiles, with Docker or else with Podman (tests/Containers)
set -uo pipefail
shopt -s nullglob
# This script must work in bash 3.2 (macOS) and Git Bash (Windows), which lack timeout and pkill respectively.
# In braces: bash reads all of it before it runs any of it, so an edit during a run changes nothing.
{
cd "$(dirname "${BASH_SOURCE[0]}")" || exit 1

table() { awk -v suite="$1" -v column="$2" '/^[A-Z]/ && (suite == "" || $1 == suite) {print $column}' tests/suites.txt; }
is_script() { [[ $1 =~ ^(Arm|Mutations|Spec)(:|$) ]]; }
project_of() { [ "$1" = Native ] && echo EndToEnd || echo "$1"; }
usage_error() { echo "test.sh: $*" >&2; exit 2; }
quick='' long='' only_list='' named='' install='' require_all='' analyzers=false server='' mutations='' arm='' containers=''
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
    --arm) arm=all ;;
    --arm=ci) arm=ci ;;
    --containers) containers=1 ;;
    -h | --help) sed -n '2,15s/^# \{0,1\}//p' test.sh; exit 0 ;;
    -*) usage_error "unknown option '$argument' (see --help)" ;;
    *)
      name=$(basename "${argument%%:*}" .csproj) slice=${argument#"${argument%%:*}"}
      name=$(table '' 1 | grep -ixF -e "$name" -e "$name.Tests") ||
        usage_error "unknown suite '$argument'; expected one of:" $(table '' 1 | sort)
      [ -z "$slice" ] || grep -qxF -e "${slice#:}" <<< "$(seq "$(table "$name" 3)")" || usage_error "unknown slice '$argument' (see --list)"
      named+=" $name$slice" ;;
  esac
done
[ -z "$containers" ] || [ "$named$server$quick$long$mutations$arm$analyzers" = false ] ||
  usage_error "--containers cannot be combined with other tests"
[ "$quick${MINIMILVUS_LONG:-}" != 11 ] || usage_error "--quick cannot be combined with --long or MINIMILVUS_LONG=1"
[[ -n $long || $named != *:* ]] || usage_error "only --long has slices"

jobs=''
for name in $(table '' 1); do
  case "$name" in
    Mutations) asked=$mutations usual=$long ;;
    Arm) asked=$arm usual=$long ;;
    Native) asked='' usual=$long ;;
    *) asked='' usual=1 ;;
  esac
  for job in $([ -z "$long" ] && echo "$name" || seq -f "$name:%g" "$(table "$name" 3)"); do
    [[ -n $asked || (-n $usual && -z $named$quick) || "$named " =~ \ ($name|$job)\  ]] && jobs+=" $job"
  done
done
[ -z "$only_list" ] || { printf '%s\n' $jobs; exit 0; }

export DOTNET_NOLOGO=1 DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_CLI_UI_LANGUAGE=en
export $(sed -nE 's/^ *<(DOTNET_[A-Za-z0-9_]+)>([^<]*)<.*/\1=\2/p' tests/test.runsettings)
for tool in minio actionlint llama kubernetes peers; do PATH+=:${XDG_CACHE_HOME:-$HOME/.cache}/minimilvus/$tool/bin; done
# The server builds indexes at nice 15 (BackgroundThread.Files), and tests at a higher priority would starve those builds.
# The tests therefore run at 15 as well: 10 from here, and 5 more from run_job.
renice 10 $$ > /dev/null 2>&1
passed=0 failed=0 skipped=0 running='' stage=''
started=$SECONDS
results=$(mktemp -d "${TMPDIR:-/tmp}/minimilvus-test.XXXXXX")
mkdir -p obj "$results/cpu" && touch "$results/skips" "$results/failures"
# One compiler for all projects: starting one for each takes longer than their compiling.
export UseSharedCompilation=true SharedCompilationId=$(basename "$results")-compiler
stop_compiler() { pkill -f "VBCSCompiler.*$SharedCompilationId" 2> /dev/null; rm -f "/tmp/$SharedCompilationId"; } # the latter is its socket
selection=obj/$(basename "$results").slnf
trap 'stop_compiler; for job in $running; do pkill -P "${job%%:*}"; done; rm -rf "$results" "$selection"' EXIT

step() { printf '\n== %s (at %d s)\n' "$1" $((SECONDS - started)); }
list() { awk -v title="$1:" 'NR == 1 {print title} {print "  " $0}'; }
# A stage's CPU time is that of the whole machine, because the compiler server is not a child process. Only Linux reports it.
machine_cpu() { awk '{print int(($2 + $3 + $4 + $7 + $8) / 100); exit}' /proc/stat 2> /dev/null; }
machine_idle() { awk '{print int($5 / 100); exit}' /proc/stat 2> /dev/null; }
end_stage() {
  [ -z "$stage" ] || echo "$stage $((SECONDS - stage_began))${stage_cpu:+/$(($(machine_cpu) - stage_cpu))}" >> "$results/stages"
}
begin_stage() { end_stage; stage=$1 stage_began=$SECONDS stage_cpu=$(machine_cpu); step "$1"; }
list_times() {
  local columns='{printf "%-44s%s", $0, NR % 3 ? "" : "\n"} END {if (NR % 3) print ""}'
  awk "$columns" "$results/stages" | list 'Stages, wall/CPU seconds'
  # Each test host of `dotnet test` leaves a copy of /proc/self/stat, which counts toward its suite.
  awk -v partial="$long$quick" '
    FILENAME ~ /txt$/ { if (!partial) budget[$1] = $2 }
    FILENAME ~ /time$/ && NF == 4 && $1 != "dotnet-test" { cpu[$1] += $3 + $4 }
    FILENAME ~ /stat$/ {
      name = FILENAME; gsub(/.*\/MiniMilvus\.|\.stat$/, "", name)
      cpu[name] += ($14 + $15 + $16 + $17) / 100
    }
    END { for (name in cpu) print name, int(cpu[name]) ((max = budget[name]) ? "/" max (int(cpu[name]) > max ? " OVER BUDGET" : "") : "") }
  ' tests/suites.txt "$results"/cpu/* | sort -k2,2nr | awk "$columns" | list 'Suites, CPU seconds/budget'
  cat /dev/null "$results"/*/*.trx |
    LC_ALL=C sed -nE 's/.*<UnitTestResult .* testName="MiniMilvus\.([^"(]*).* duration="([0-9]+):([0-9]+):([0-9.]+)".*/\1 \2 \3 \4/p' |
    awk '{took[$1] += 3600 * $2 + 60 * $3 + $4} END {for (test in took) printf "%4d %s\n", took[test], substr(test, 1, 130)}' |
    sort -nr | sed -n 1,10p | list 'Slowest tests, wall seconds'
}
finish() {
  printf '\n'
  end_stage
  list_times
  grep -v ': long test' "$results/skips" | list Skips
  list Failures < "$results/failures"
  grep -c ': long test' "$results/skips" | awk '$1 {print "Left out " $1 " long tests, which count as skipped; --long runs them"}'
  [ -z "$quick" ] || grep -som1 'Left out: .*\.md\.' "$results/dotnet-test.out" || echo "Left out the tests marked slow"
  [ "$(problems)" = "$failed" ] || echo "--require-all: a skip is a failure"
  echo "Took $((SECONDS - started)) s"
  echo "$passed passed, $failed failed, $skipped skipped"
  [ "$(problems)" = 0 ] && [ "$passed" -gt 0 ]
  exit $?
}
problems() {
  local avoidable=$((skipped - $(grep -cE ': (long test|not applicable)' "$results/skips")))
  echo $((failed + (require_all && avoidable > 0 ? avoidable : 0)))
}
fail() { failed=$((failed + 1)); echo "$1" >> "$results/failures"; echo "FAILED: $1"; }
build() { # stage, arguments of dotnet
  begin_stage "$1"
  dotnet "${@:2}" -c Release --nologo -v quiet > "$results/build.log" 2>&1 && { passed=$((passed + 1)); return; }
  grep -E 'error|warn' "$results/build.log" | sort -u | head -30
  fail "$1"
  return 1
}

report_script() { # name, exit code; the script's last line is "N passed, N failed, N skipped"
  local log=$results/${1/:/-}.out good bad left
  if read -r good bad left < <(tail -1 "$log" | sed -nE 's/^([0-9]+) passed, ([0-9]+) failed, ([0-9]+) skipped$/\1 \2 \3/p'); then
    passed=$((passed + good)) failed=$((failed + bad)) skipped=$((skipped + left))
    sed -n "s/^FAILED: /$1: /p" "$log" >> "$results/failures"
    [ "$left" = 0 ] || sed -n "s/^needs /$1: &/p" "$log" >> "$results/skips"
    if [ "$2" != 0 ] && [ "$bad" = 0 ]; then fail "$1: exit code $2"; fi
  else
    fail "$1: no result (exit code $2)"
  fi
}

# CI may show only the end of the output, so the final list repeats the cause of a project's first five failures: four lines of the
# message, the first stack frame in our code and, if that is a helper, the first frame in a test class.
list_failures() { # project name, log
  awk -v project="$1" -v root="$PWD/" '
    function show(text) { sub(/^[ \t]+/, "", text); print "    " substr(text, 1, 300) }
    /^  Failed / { sub(/^  Failed /, ""); print project ": " $0; failures++; part = ""; lines = frames = 0; next }
    failures > 5 { next }
    /^  Error Message:/ { part = "message"; next }
    /^  Stack Trace:/ { part = "stack"; next }
    /^  (Passed|Skipped|Standard Output) / || /^Test Run / { part = "" }
    part == "message" && NF && lines++ < 4 { show($0) }
    part == "stack" && /^ *at MiniMilvus\./ {
      inTest = /Tests\.cs:line/
      if (at = index($0, " in " root)) $0 = "at " substr($0, at + 4 + length(root))
      if (!frames++ || inTest) show($0)
      if (inTest) part = ""
    }' "$2"
}

report_tests() { # job, exit code
  local name=$1 status=$2 folder=$results/${1/:/-} log=$results/test.log total good bad
  LC_ALL=C tr -d '\r' < "$folder.out" > "$log"
  read -r total good bad < <(awk -F'"' '/<Counters /{total += $2; good += $6; bad += $8} END {print total + 0, good + 0, bad + 0}' \
    /dev/null "$folder"/*.trx)
  passed=$((passed + good)) failed=$((failed + bad)) skipped=$((skipped + total - good - bad))
  echo "$good passed, $bad failed, $((total - good - bad)) skipped"
  # Read from the result files, because `dotnet test` interleaves the output of its projects.
  awk -v job="$name" '/<UnitTestResult /{test = $0; gsub(/.* testName="|" computerName.*/, "", test); skip = /outcome="NotExecuted"/}
    skip && gsub(/.*<Message>|<\/Message>.*/, "") {print job ": " test ": " $0; skip = 0}' /dev/null "$folder"/*.trx >> "$results/skips"
  list_failures "$name" "$log" >> "$results/failures"
  awk '/^  Failed /{show=1} /^ *(Passed|Skipped) |^Test Run Failed/{show=0} show' "$log" | head -150
  if [ "$status" != 0 ] && [ "$bad" = 0 ]; then
    grep -E -A3 ': error |aborted|^No test |crash occurred' "$log" | head -30
    tail -15 "$log"
    fail "$name: $([ "$status" = 124 ] && echo 'reached its time limit' || echo "exit code $status")"
  elif [ "$total" = 0 ] && [ -z "$(remainder "$name")" ]; then
    fail "$name: ran no test"
  fi
}

remainder() { # Prints the negation of a suite's first-tier filter, if this run includes `dotnet test`.
  [ -n "$named$long" ] || table "$1" 4 | sed -E 's/^-$//; s/[=~]/!&/g; s/!!//g; s/&/|/g'
}

run_job() { # a suite, a slice or dotnet-test
  local TIMEFORMAT="$1 %0R %0U %0S" name=${1%:*} folder=$results/${1/:/-} run='nice -n 5' seconds=2700 hang=10min
  local filter=$(remainder "$name") project=$(project_of "$name")
  local settings=tests/$project/test.runsettings
  [ -z "$quick" ] || filter='Speed!=Slow'
  if [ "$name" = Native ]; then
    export MINIMILVUS_NATIVE=$results/Native-server/minimilvus
    filter+="${filter:+&}FullyQualifiedName!~PackageTests&FullyQualifiedName!~WineTests" # They build their own programs.
  fi
  [ -f "$settings" ] || settings=tests/test.runsettings
  # Except for slices, the limits only end what hangs.
  if is_script "$name" || [ "${MINIMILVUS_LONG:-}" = 1 ]; then seconds=28800 hang=90min; fi
  [ -z "$long" ] || { export MINIMILVUS_SLICE=${1#*:}/$(table "$name" 3); seconds=1800; }
  # It computes for minutes on one thread, which would get too small a share of the cores at equal priority.
  [ "$name" != Simulation ] || run=''
  command -v timeout > /dev/null && run+=" timeout --kill-after=30 ${MINIMILVUS_TEST_TIMEOUT:-$seconds}"
  local reports=(--blame-hang-timeout $hang --blame-hang-dump-type none --results-directory "$folder"
    --logger trx --logger 'console;verbosity=normal')
  time case "$name" in
    dotnet-test) MINIMILVUS_CPU_REPORTS=$results/cpu VSTEST_TESTHOST_SHUTDOWN_TIMEOUT=5000 $run dotnet test "${reports[@]}" ;;
    Arm) $run env -u MINIMILVUS_LONG tests/Arm/run.sh $prebuilt $([ "$arm" = ci ] && echo KernelTests QuantizedKernelTests) ;;
    Mutations) $run env -u MINIMILVUS_LONG tests/Mutations/run.sh $prebuilt $([ "$mutations" = ci ] && echo --ci) ;;
    Spec) $run spec/check.sh ;;
    *) $run dotnet test "tests/$project/bin/Release/net11.0/MiniMilvus.$project.dll" -s "$settings" \
      ${filter:+--filter "$filter"} "${reports[@]}" ;;
  esac > "$folder.out" 2>&1
}

collect() { # Reports finished jobs until at most $1 are running, or at most $2 after half a core has been idle for six seconds.
  local job pid name begun status allowed=$1 since=$SECONDS idle=$(machine_idle)
  while [ $(wc -w <<< "${running/dotnet-test/counts twice}") -gt "$allowed" ]; do
    sleep 0.3
    if [ -n "$idle" ] && [ $((SECONDS - since)) -ge 6 ]; then
      if [ $((2 * ($(machine_idle) - idle))) -ge $((SECONDS - since)) ]; then allowed=$2; else allowed=$1; fi
      since=$SECONDS idle=$(machine_idle)
    fi
    for job in $running; do
      IFS=: read -r pid begun name <<< "$job"
      kill -0 "$pid" 2> /dev/null && continue
      wait "$pid"
      status=$?
      step "$name, $((SECONDS - begun)) s"
      if is_script "$name"; then cat "$results/${name/:/-}.out"; report_script "$name" "$status"; else report_tests "$name" "$status"; fi
      running=${running/ $job/}
    done
  done
}
start() { run_job "$1" 2> "$results/cpu/${1/:/-}.time" & running+=" $!:$SECONDS:$1"; }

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
  tests/Containers/run.sh 2>&1 | tee "$results/Containers.out"
  report_script Containers $?
  grep '^Engine: ' "$results/Containers.out"
  finish
fi
find_sdk
if [[ -n $install && -z $quick ]]; then .ci/install tools $long $([[ $jobs = *Arm* ]] && echo arm); fi > "$results/setup.log" 2>&1 &

solution=MiniMilvus.sln prebuilt='' projects=$(for job in $jobs; do is_script "$job" || project_of "${job%:*}"; done | uniq)
if [[ -n $named && ! (-n $long && $jobs =~ EndToEnd|Native|Mutations) ]]; then # The long end-to-end tests run samples and other suites.
  solution=$selection
  printf '{"solution":{"path":"../MiniMilvus.sln","projects":[%s]}}\n' \
    "$(for name in ${projects:-Support}; do printf '"tests\\\\%s\\\\%s.csproj"\n' "$name" "$name"; done | paste -sd, -)" > "$selection"
elif [ "$quick$server$analyzers" = 1false ]; then
  solution='' # `dotnet test` builds what it needs.
else
  prebuilt=--prebuilt; export MINIMILVUS_PREBUILT=1
fi
[ -z "$solution" ] || build Build build "$solution" -p:ShouldUnsetParentConfigurationAndPlatform=false -p:RunAnalyzers=$analyzers
wait
cat "$results/setup.log"
[ "$failed" = 0 ] || finish
for kind in $(printf '%s\n' $server $([[ $jobs != *Native* ]] || echo Native) | uniq); do
  build "$kind server" publish src/Host -p:$kind=true -p:BuildProjectReferences=false -o "$results/$kind-server" || finish
done
[ -z "$server" ] || export MINIMILVUS_NATIVE=$results/$server-server/minimilvus
# Without the native launcher: its pack for a foreign platform is a download that not every feed has.
[ -n "$named$quick" ] || for rid in win-x64 osx-arm64; do
  build "Cross-build for $rid" build src/Host --no-dependencies -m:1 -p:ServerRuntime=$rid -p:SelfContained=false -p:UseAppHost=false
done

begin_stage "Tests"
if [ -n "$long" ]; then
  # A slice's result holds only for the same sources and options.
  progress=obj/long-$({ echo "$server,$require_all,$mutations,$arm"; git rev-parse HEAD; git diff HEAD
    git ls-files --others --exclude-standard | git hash-object --stdin-paths; } 2> /dev/null | cksum | cut -d' ' -f1)
  forget() { grep -svxF "$(printf '%s\n' "$@")" "$progress" > "$progress.new"; mv "$progress.new" "$progress"; }
  for job in $jobs; do
    if [[ "$named " != *" $job "* ]] && grep -sqxF "$job" "$progress"; then echo "$job passed earlier ($progress)"; continue; fi
    before=$(problems)
    start "$job"
    collect 0 0
    if [ "$(problems)" = "$before" ]; then echo "$job" >> "$progress"; else forget "$job"; fi
  done
  [[ $named = *:* || $(problems) != 0 ]] || forget $jobs # A complete run starts over next time.
  finish
fi
if [ -z "$named" ]; then
  start dotnet-test
  until grep -sq '^Test run for' "$results/dotnet-test.out" || ! kill -0 $! 2> /dev/null; do sleep 1; done # Its build must end first.
fi
for job in $jobs; do
  # Many tests wait, so it takes three or four jobs to keep two cores busy. A script that builds could replace the files of a running test.
  if is_script "$job" && [ -z "$prebuilt" ]; then collect 0 0; start "$job"; collect 0 0; else collect 2 3; start "$job"; fi
done
collect 0 0
finish
}
