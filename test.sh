#!/usr/bin/env bash
# Installs tools, builds, runs the tests and prints one summary line.
#   ./test.sh --quick [PROJECT…]
#   ./test.sh [--install] [--require-all] [--analyzers] [--native|--composite] [--long] [--mutations[=ci]] [--arm[=ci]] [PROJECT…]
#   ./test.sh [--install] --containers
#   PROJECT        a folder of tests/, such as Proxy.Tests, or just Proxy
#   --quick        the engine's in-process tests, except those marked slow; needs only the .NET SDK
#   --install      install missing tools, which CONTRIBUTING.md lists; implied when run as root
#   --require-all  fail if a test is skipped because a tool is missing
#   --analyzers    build with the analyzers and the formatting rules, as CI does
#   --native       publish the native server and run the end-to-end tests against it
#   --composite    the same with the composite server, which the image ships
#   --long         add the long tests, and more seeds and rows (MINIMILVUS_LONG=1); takes hours
#   --arm          also run the index tests on an emulated Arm processor, in a quarter of an hour; =ci: only the kernels
#   --mutations    break the code and require the named tests to fail (tests/Mutations); =ci: only those marked for CI
#   --containers   only build the image and run both Compose profiles, with Docker or else with Podman (tests/Containers)
set -uo pipefail
# This script must work in bash 3.2 (macOS) and Git Bash (Windows), which lack timeout and pkill respectively.
# In braces: bash reads all of it before it runs any of it, so an edit during a run changes nothing.
{
cd "$(dirname "${BASH_SOURCE[0]}")" || exit 1

# The limits only end what hangs. They leave room for a machine that is three times as slow as a usual one.
quick=0 projects='' install=0 require_all=0 analyzers=false server='' mutations=0 arm=0 containers=0 project_limit=2700 test_limit=10min
[ "$(id -u)" = 0 ] && install=1
# The longest projects start first.
all_projects=$(grep -l Microsoft.NET.Test.Sdk tests/*/*.csproj | cut -d/ -f2 |
  awk '/^(EndToEnd|Simulation|Conformance)/{print 0, $0; next} /Book|Cluster|Course|DataNode|Experiments|Fuzzing|Host|Index|QueryNode|Rag/{print 1, $0; next}
    {print 2, $0}' | sort | cut -d' ' -f2)
quick_projects=$(grep -vE 'EndToEnd|Simulation|Conformance|Fuzzing|Book|Course|Experiments|Rag' <<< "$all_projects")
usage_error() { echo "test.sh: $*" >&2; exit 2; }
for argument in "$@"; do
  case "$argument" in
    --quick) quick=1 ;;
    --install) install=1 ;;
    --require-all) require_all=1 ;;
    --analyzers) analyzers=true ;;
    --native) server=Native ;;
    --composite) server=Composite ;;
    --long) export MINIMILVUS_LONG=1; project_limit=28800 test_limit=90min ;;
    --mutations) mutations=all ;;
    --mutations=ci) mutations=ci ;;
    --arm) arm=all ;;
    --arm=ci) arm=ci ;;
    --containers) containers=1 ;;
    -h | --help) sed -n '2,16s/^# \{0,1\}//p' test.sh; exit 0 ;;
    -*) usage_error "unknown option '$argument' (see --help)" ;;
    *)
      name=$(basename "$argument" .csproj)
      name=$(grep -ixF -e "$name" -e "$name.Tests" <<< "$all_projects") ||
        usage_error "unknown project '$argument'; expected one of:" $(sort <<< "$all_projects")
      [[ "$projects " = *" $name "* ]] || projects+=" $name" ;;
  esac
done
[ "$containers" = 0 ] || [ "$projects$server$quick$mutations$arm$analyzers" = 000false ] ||
  usage_error "--containers cannot be combined with other tests"
filter=''
if [ "$quick" = 1 ]; then
  [ "${MINIMILVUS_LONG:-}" != 1 ] || usage_error "--quick cannot be combined with --long or MINIMILVUS_LONG=1"
  projects=${projects:-$quick_projects} filter='Speed!=Slow'
fi
projects=${projects:-$all_projects}

export DOTNET_NOLOGO=1 DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_SKIP_FIRST_TIME_EXPERIENCE=1 DOTNET_CLI_UI_LANGUAGE=en
# Short runs: profiles for the optimizer, and code pages that are never writable, cost more than they give.
export DOTNET_TieredPGO=0 DOTNET_EnableWriteXorExecute=0
# Some virtual machines hide their cache, and .NET then collects garbage all the time (docs/operating/running.md).
export DOTNET_GCgen0size=4000000
# Test processes share the cores, so their idle threads spin as briefly as the server's.
export DOTNET_ThreadPool_UnfairSemaphoreSpinLimit=10
# The server builds indexes at nice 15 (BackgroundThread.Files), and tests at a higher priority would starve those builds.
# The tests therefore run at 15 as well: 10 from here, and 5 more from run_job.
renice 10 $$ > /dev/null 2>&1
passed=0 failed=0 skipped=0 running='' stage=''
started=$SECONDS
results=$(mktemp -d "${TMPDIR:-/tmp}/minimilvus-test.XXXXXX")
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
  local columns='{printf "%-34s%s", $0, NR % 4 ? "" : "\n"} END {if (NR % 4) print ""}'
  awk "$columns" "$results/stages" | list 'Stages, wall/CPU seconds'
  cat "$results"/*.time 2> /dev/null | sort -k2,2nr | awk '{print $1, $2 "/" $3 + $4}' | awk "$columns" | list 'Projects, wall/CPU seconds'
  cat "$results"/*.trx 2> /dev/null |
    LC_ALL=C sed -nE 's/.*<UnitTestResult .* testName="MiniMilvus\.([^"(]*).* duration="([0-9]+):([0-9]+):([0-9.]+)".*/\1 \2 \3 \4/p' |
    awk '{took[$1] += 3600 * $2 + 60 * $3 + $4} END {for (test in took) printf "%4d %s\n", took[test], substr(test, 1, 130)}' |
    sort -nr | sed -n 1,10p | list 'Slowest tests, wall seconds'
}
finish() {
  printf '\n'
  end_stage
  list_times
  touch "$results/skips" "$results/failures"
  grep -v ': long test' "$results/skips" | list Skips
  list Failures < "$results/failures"
  local long avoidable
  long=$(grep -c ': long test' "$results/skips")
  avoidable=$((skipped - long - $(grep -c ': not applicable' "$results/skips")))
  [ "$long" = 0 ] || echo "Left out $long long tests, which count as skipped; --long runs them"
  [ "$quick" = 0 ] || echo "Left out the tests marked slow and $(($(wc -w <<< "$all_projects") - $(wc -w <<< "$projects"))) projects"
  [ "$require_all" = 1 ] && [ "$avoidable" -gt 0 ] && echo "--require-all: a skip is a failure"
  echo "Took $((SECONDS - started)) s"
  echo "$passed passed, $failed failed, $skipped skipped"
  [ "$failed" = 0 ] && [ "$passed" -gt 0 ] && { [ "$require_all" = 0 ] || [ "$avoidable" -le 0 ]; }
  exit $?
}
fail() { failed=$((failed + 1)); echo "$1" >> "$results/failures"; echo "FAILED: $1"; }
pass() { passed=$((passed + 1)); echo "passed: $1"; }

report_script() { # name, exit code; the script's last line is "N passed, N failed, N skipped"
  local log=$results/$1.out good bad left
  if read -r good bad left < <(tail -1 "$log" | sed -nE 's/^([0-9]+) passed, ([0-9]+) failed, ([0-9]+) skipped$/\1 \2 \3/p'); then
    passed=$((passed + good)) failed=$((failed + bad)) skipped=$((skipped + left))
    sed -n "s/^FAILED: /$1: /p" "$log" >> "$results/failures"
    [ "$left" = 0 ] || sed -n "s/^needs /$1: &/p" "$log" >> "$results/skips"
    if [ "$2" != 0 ] && [ "$bad" = 0 ]; then fail "$1: exit code $2"; fi
  else
    fail "$1: no result (exit code $2)"
  fi
}

# ---- what the tests need ----------------------------------------------------------------------------------------
as_root() { if [ "$(id -u)" = 0 ]; then "$@"; else sudo "$@"; fi; }
have_sdk() { command -v dotnet > /dev/null && dotnet --list-sdks 2> /dev/null | grep -q '^10\.'; }

set_up_dotnet() {
  have_sdk && return
  [ -x "$HOME/.dotnet/dotnet" ] && export DOTNET_ROOT="$HOME/.dotnet" PATH="$HOME/.dotnet:$PATH" && have_sdk && return
  if [ "$install" = 1 ]; then
    command -v curl > /dev/null || install_packages curl ca-certificates libicu-dev
    curl -fsSL --retry 3 https://dot.net/v1/dotnet-install.sh -o "$results/dotnet-install.sh" \
      && bash "$results/dotnet-install.sh" --channel 10.0 --install-dir "$HOME/.dotnet" > "$results/dotnet-install.log" 2>&1
    export DOTNET_ROOT="$HOME/.dotnet" PATH="$HOME/.dotnet:$PATH"
  fi
  have_sdk && return
  [ -f "$results/dotnet-install.log" ] && tail -5 "$results/dotnet-install.log"
  fail "the .NET SDK 10 is missing: run ./test.sh --install, or see https://dotnet.microsoft.com/download/dotnet/10.0"
  finish
}

install_packages() {
  command -v apt-get > /dev/null || { echo "not Debian or Ubuntu: install by hand: $*"; return; }
  as_root env DEBIAN_FRONTEND=noninteractive sh -c 'apt-get update -qq && apt-get install -y -qq --no-install-recommends "$@"' sh "$@" \
    > "$results/apt.log" 2>&1 || { echo "apt-get install $* failed:"; tail -3 "$results/apt.log"; }
}

set_up_tools() {
  local missing=()
  command -v node > /dev/null || missing+=(nodejs)
  command -v npm > /dev/null || missing+=(npm)
  command -v curl > /dev/null || missing+=(curl)
  command -v strace > /dev/null || missing+=(strace)
  command -v docker-compose > /dev/null || missing+=(docker-compose)
  command -v radosgw > /dev/null || missing+=(radosgw ceph-mon ceph-osd ceph-common) # about 300 MiB
  command -v etcd > /dev/null || missing+=(etcd-server)
  command -v chromium > /dev/null || missing+=(chromium) # about 100 MiB
  command -v ip > /dev/null || missing+=(iproute2)
  [ "${MINIMILVUS_LONG:-}" != 1 ] || command -v wine > /dev/null || missing+=(wine wine64)
  hash spin gcc 2> /dev/null || missing+=(spin gcc libc6-dev) # --native needs the compiler too
  [ "$arm" = 0 ] || command -v qemu-aarch64 > /dev/null || command -v qemu-aarch64-static > /dev/null || missing+=(qemu-user)
  [ "$arm" = 0 ] || [ -e /usr/aarch64-linux-gnu/lib/libstdc++.so.6 ] || missing+=(libc6-arm64-cross libstdc++6-arm64-cross)
  [ "$(id -u)" != 0 ] || command -v mkfs.ext4 > /dev/null || missing+=(e2fsprogs) # only root mounts
  if [ ${#missing[@]} -gt 0 ] && [ "$install" = 1 ]; then install_packages "${missing[@]}"; fi
}

# Debian and Ubuntu have no packages of MinIO and actionlint; conda-forge has both.
conda_home=${XDG_CACHE_HOME:-$HOME/.cache}/minimilvus
export PATH="$PATH:$conda_home/minio/bin:$conda_home/actionlint/bin"
set_up_from_conda() { # program, package
  command -v "$1" > /dev/null || [ "$install" = 0 ] && return
  command -v micromamba > /dev/null || { echo "no micromamba: install it, or $1 by hand"; return; }
  micromamba create -q -y -p "$conda_home/$1" -c conda-forge "$2" > "$results/$1.log" 2>&1 \
    || { echo "micromamba could not install $2:"; tail -3 "$results/$1.log"; }
}

# Only the long tests of the Helm chart and the compose profile need these. The etcd package provides etcdctl.
kubernetes_home=${XDG_CACHE_HOME:-$HOME/.cache}/minimilvus/kubernetes
export PATH="$PATH:$kubernetes_home/bin"
set_up_kubernetes() {
  [ "${MINIMILVUS_LONG:-}" = 1 ] && [ "$install" = 1 ] || return
  hash helm kubectl kube-apiserver kube-controller-manager etcdctl 2> /dev/null && return
  command -v micromamba > /dev/null || { echo "no micromamba: install it, or Helm, Kubernetes and etcdctl by hand"; return; }
  micromamba create -q -y -p "$kubernetes_home" -c conda-forge kubernetes-helm kubernetes-server kubernetes-client etcd \
    > "$results/kubernetes.log" 2>&1 || { echo "micromamba could not install Helm and Kubernetes:"; tail -3 "$results/kubernetes.log"; }
}

set_up_node_packages() {
  local folder=tests/EndToEnd/node
  [ -f "$folder/package-lock.json" ] && command -v npm > /dev/null || return
  [ "$folder/node_modules/.package-lock.json" -nt "$folder/package-lock.json" ] && return
  (cd "$folder" && npm ci --ignore-scripts --no-audit --no-fund) > "$results/npm.log" 2>&1 && touch "$folder/node_modules/.package-lock.json" \
    || { echo "npm ci failed:"; tail -5 "$results/npm.log"; }
}

set_up_containers() {
  local packages='curl jq'
  if [ "$(tests/Containers/run.sh --engine)" = podman ] && [ "$(id -u)" = 0 ]; then
    set_up_dotnet
    set_up_from_conda minio minio-server
    packages+=' podman crun netavark aardvark-dns catatonit iptables iproute2 mmdebstrap debian-archive-keyring docker-compose'
  fi
  [ "$install" = 0 ] || dpkg -s $packages > /dev/null 2>&1 || install_packages $packages
}

begin_stage "Set up"
if [ "$containers" = 1 ]; then
  set_up_containers
  begin_stage "Containers"
  tests/Containers/run.sh 2>&1 | tee "$results/Containers.out"
  report_script Containers $?
  grep '^Engine: ' "$results/Containers.out"
  finish
fi
set_up_dotnet
if [ "$quick" = 0 ]; then
  set_up_tools; set_up_from_conda minio minio-server; set_up_from_conda actionlint actionlint; set_up_kubernetes; set_up_node_packages
fi > "$results/setup.log" 2>&1 &
setup=$!

# ---- build once, while the tools install ------------------------------------------------------------------------
begin_stage "Build"
solution=MiniMilvus.sln platforms='win-x64 osx-arm64' prebuilt=--prebuilt
if [ "$projects" != "$all_projects" ]; then
  solution=$selection platforms='' prebuilt=''
  mkdir -p obj
  printf '{"solution":{"path":"../MiniMilvus.sln","projects":[%s]}}\n' \
    "$(for name in $projects; do printf '"tests\\\\%s\\\\%s.csproj"\n' "$name" "$name"; done | paste -sd, -)" > "$selection"
fi
dotnet build "$solution" -p:ShouldUnsetParentConfigurationAndPlatform=false -c Release -p:RunAnalyzers="$analyzers" --nologo -v quiet > "$results/build.log" 2>&1
built=$?
wait "$setup"
cat "$results/setup.log"
if [ "$built" = 0 ]; then
  pass "build, warnings as errors"
else
  grep -E 'error|warn' "$results/build.log" | sort -u | head -30
  fail "build"
  finish
fi

if [ -n "$server" ]; then
  begin_stage "$server server"
  dotnet publish src/Host -c Release -p:$server=true -p:BuildProjectReferences=false -o "$results/server" --nologo -v quiet ||
    { fail "$server server"; finish; }
  export MINIMILVUS_NATIVE=$results/server/minimilvus
  pass "$server server"
fi

# ---- other platforms, without the analyzers ---------------------------------------------------------------------
for rid in $platforms; do
  begin_stage "Cross-build for $rid"
  # Without the native launcher: its pack for a foreign platform is a download that not every feed has.
  if dotnet build src/Host -c Release --no-dependencies -m:1 -p:ServerRuntime="$rid" -p:SelfContained=false -p:UseAppHost=false \
    --nologo -v quiet > "$results/$rid.log" 2>&1; then
    pass "cross-build for $rid"
  else
    grep -E 'error' "$results/$rid.log" | sort -u | head -5
    fail "cross-build for $rid"
  fi
done

# ---- every test project -----------------------------------------------------------------------------------------
counter() { grep -o '<Counters [^>]*>' "$2" | grep -o " $1=\"[0-9]*\"" | grep -o '[0-9]*' | head -1; }

run_tests() { # project
  local name=$1 limit=''
  command -v timeout > /dev/null && limit="timeout --kill-after=10 ${MINIMILVUS_TEST_TIMEOUT:-$project_limit}"
  $nice $limit dotnet test "tests/$name/bin/Release/net10.0/MiniMilvus.$name.dll" --nologo ${filter:+--filter "$filter"} \
    --blame-hang-timeout "$test_limit" --blame-hang-dump-type none --results-directory "$results" \
    --logger "trx;LogFileName=$name.trx" --logger "console;verbosity=normal"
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

report_tests() { # project, exit code
  local name=$1 status=$2 log=$results/$1.log trx=$results/$1.trx total good bad left
  LC_ALL=C tr -d '\r' < "$results/$name.out" > "$log"
  if [ ! -s "$trx" ] || ! grep -q '<Counters ' "$trx"; then
    tail -30 "$log"
    fail "$name: no result (exit code $status)"
    return
  fi
  total=$(counter total "$trx") good=$(counter passed "$trx") bad=$(counter failed "$trx")
  left=$((total - good - bad))
  passed=$((passed + good)) failed=$((failed + bad)) skipped=$((skipped + left))
  echo "$good passed, $bad failed, $left skipped"
  if [ "$left" -gt 0 ]; then
    awk -v project="$name" '/ \[SKIP\]$/{sub(/^\[xUnit[^]]*\] */,""); sub(/ \[SKIP\]$/,""); test=$0; next}
      test{sub(/^\[xUnit[^]]*\] */,""); print project ": " test ": " $0; test=""}' "$log" >> "$results/skips"
  fi
  if [ "$bad" -gt 0 ]; then
    list_failures "$name" "$log" >> "$results/failures"
    awk '/^ *Failed /{show=1} /^ *(Passed|Skipped) /{show=0} /^Test Run Failed/{show=0} show' "$log" | head -150
  fi
  if [ "$status" != 0 ] && [ "$bad" = 0 ]; then
    tail -15 "$log"
    fail "$name: the test host ended with exit code $status"
  elif [ "$total" = 0 ]; then
    fail "$name: ran no test"
  fi
  return 0
}

run_job() { # a folder of tests/, or Spec
  local TIMEFORMAT="$1 %0R %0U %0S" nice='nice -n 5'
  export DOTNET_TC_CallCountThreshold=0x1000 # Most processes live for seconds, so the JIT optimizes only the hottest code.
  case "$1" in
    # It computes for minutes on one thread, which would get too small a share of the cores at equal priority.
    Simulation) nice=''; export DOTNET_TC_CallCountThreshold=0x400 DOTNET_TC_CallCountingDelayMs=0 DOTNET_gcConcurrent=0 ;;
    ClusterSimulation | Index.Tests) DOTNET_TC_CallCountThreshold=0x400 ;;
  esac
  time case "$1" in
    Arm) $nice timeout --kill-after=30 7200 tests/Arm/run.sh $prebuilt $([ "$arm" = ci ] && echo KernelTests QuantizedKernelTests) ;;
    Mutations) $nice timeout --kill-after=30 18000 tests/Mutations/run.sh $prebuilt $([ "$mutations" = ci ] && echo --ci) ;;
    Spec) $nice spec/check.sh ;;
    *) run_tests "$1" ;;
  esac > "$results/$1.out" 2>&1
}

collect() { # Reports finished jobs until at most $1 are running, or at most $2 after half a core has been idle for six seconds.
  local job pid name begun status allowed=$1 since=$SECONDS idle=$(machine_idle)
  while [ $(wc -w <<< "$running") -gt "$allowed" ]; do
    sleep 0.3
    if [ -n "$idle" ] && [ $((SECONDS - since)) -ge 6 ]; then
      if [ $((2 * ($(machine_idle) - idle))) -ge $((SECONDS - since)) ]; then allowed=$2; else allowed=$1; fi
      since=$SECONDS idle=$(machine_idle)
    fi
    for job in $running; do
      IFS=: read -r pid name begun <<< "$job"
      kill -0 "$pid" 2> /dev/null && continue
      wait "$pid"
      status=$?
      step "$name, $((SECONDS - begun)) s"
      case "$name" in
        Arm | Mutations | Spec) cat "$results/$name.out"; report_script "$name" "$status" ;;
        *) report_tests "$name" "$status" ;;
      esac
      running=${running/ $job/}
    done
  done
}
start_jobs() { # how many may run at once, how many if cores are idle, names
  local name
  for name in "${@:3}"; do
    collect $(($1 - 1)) $(($2 - 1))
    run_job "$name" 2> "$results/$name.time" &
    running+=" $!:$name:$SECONDS"
  done
}

begin_stage "Tests"
scripts=$([ "$mutations" = 0 ] || echo Mutations; [ "$arm" = 0 ] || echo Arm)
# Many tests wait, so it takes three or four jobs to keep two cores busy.
if [ -n "$prebuilt" ]; then
  start_jobs 3 4 $(sed -n 1,3p <<< "$projects") $scripts $(sed 1,3d <<< "$projects") Spec
else
  start_jobs 3 4 $projects
  start_jobs 1 1 $scripts # They build what they need, which could replace the files of a running test.
fi
collect 0 0
finish
}
