#!/usr/bin/env bash
# Runs both profiles of docker-compose.yml on the engine that run.sh chose. It stops at the first failure.
# No request is retried: a healthy server must accept it. Times are printed, but never checked.
set -euo pipefail
: "${ENGINE:?start this script with run.sh}" "${COMPOSE_PROJECT_NAME:?}"
passed=0 step='' rows=0 work=$(mktemp -d) standalone=$COMPOSE_PROJECT_NAME-standalone

compose() { if [ "$ENGINE" = docker ]; then docker compose "$@"; else docker-compose "$@"; fi; }
containers() {
  "$ENGINE" ps --all --format '{{.Names}}' --filter "label=com.docker.compose.project=$COMPOSE_PROJECT_NAME"
}
remove_all() {
  "$ENGINE" rm --force --volumes "$standalone" || true # Some engines fail if it does not exist.
  compose --profile cluster down --volumes --timeout 0
}
finish() {
  local failed=$(($? != 0)) name
  set +e
  exec >&3 2>&3
  if [ "$failed" = 1 ]; then
    for name in $(containers); do echo "-- $name"; "$ENGINE" logs --tail 20 "$name"; done
    tail -20 "$work/output"
    echo "FAILED: $step"
  fi
  remove_all > "$work/output" 2>&1 || cat "$work/output"
  rm -r "$work"
  echo "$passed passed, $failed failed, 0 skipped"
}
exec 3>&1
trap finish EXIT
trap 'exit 1' INT TERM

check() { # description, command
  local TIMEFORMAT="passed: $1 (%1R s)"
  step=$1
  { time { "${@:2}" > "$work/output" 2>&1; }; } 2> "$work/time"
  cat "$work/time"
  passed=$((passed + 1))
}
eventually() {
  local deadline=$((SECONDS + 300))
  until "$@"; do [ "$SECONDS" -lt "$deadline" ]; sleep 0.2; done
}
http() { curl --silent --show-error --fail --noproxy '*' --max-time 120 "http://127.0.0.1:$1" "${@:2}"; }
api() { # port, route, members of the request
  http "$1/v2/vectordb/$2" -H 'Content-Type: application/json' -d "{\"collectionName\": \"rows\"${3:+, $3}}" |
    jq -ce 'if .code == 0 then .data // {} else error(tojson) end'
}

is_healthy() {
  case "$ENGINE" in
    docker) [ "$(docker inspect --format '{{.State.Health.Status}}' "$1")" = healthy ] ;;
    podman) podman healthcheck run "$1" ;; # Without systemd, Podman does not schedule the checks.
  esac
}
all_healthy() {
  local name
  [ -n "$(containers)" ]
  for name in $(containers); do eventually is_healthy "$name"; done
}
up() { compose up --detach --no-build --no-recreate; eventually http "$1/healthz"; }
# Through Podman's API, `compose kill` returns only after 20 s, when the failover is long over.
crash() { "$ENGINE" kill $(compose ps --quiet "$@"); }

rows_between() { jq -cn "[range($1; $2) | {id: ., vector: [., 1], text: \"row \\(.)\"}]"; }
write() {
  [ "$rows" != 0 ] || api "$1" collections/create '"dimension": 2, "metricType": "L2", "params": {"shardsNum": 4}'
  api "$1" entities/insert "\"data\": $(rows_between "$rows" $((rows + 100)))"
  rows=$((rows + 100))
}
is_loaded() { api "$1" collections/get_load_state | jq -e '.loadState == "LoadStateLoaded"'; }
read_back() {
  local strong='"consistencyLevel": "Strong"'
  eventually is_loaded "$1"
  api "$1" entities/query "$strong"', "filter": "id >= 0", "outputFields": ["*"], "limit": 10000' |
    jq --argjson written "$(rows_between 0 "$rows")" -e \
      'sort_by(.id) == $written or error("missing: \($written - . | map(.id)); unexpected: \(. - $written)")'
  api "$1" entities/query "$strong"', "filter": "", "outputFields": ["count(*)"]' | jq -e ".[0][\"count(*)\"] == $rows"
  api "$1" entities/search "$strong"', "data": [[42, 1]], "limit": 1' | jq -e '.[0].id == 42'
}

# A session that outlives `down` makes the next `up` wait for its node.
no_sessions_remain() {
  compose up --detach etcd
  eventually is_healthy "$(containers)"
  "$ENGINE" exec "$(containers)" etcdctl get '' --prefix --keys-only | awk '/sessions\// {print; found = 1} END {exit found || !NR}'
}

# The command and the health check of Testcontainers' Milvus module.
runs_as_milvus() {
  "$ENGINE" run --detach --name "$standalone" --network none minimilvus:local milvus run standalone
  eventually "$ENGINE" exec "$standalone" sh -c 'curl -f http://localhost:9091/healthz'
  "$ENGINE" rm --force --volumes "$standalone"
}

step='remove what an interrupted run left'
remove_all > "$work/output" 2>&1
check "image: passes the health check of Testcontainers" runs_as_milvus

check "single: up" up 9091
check "single: create and write" write 19530
check "single: flush" api 19530 collections/flush
check "single: write" write 19530
check "single: kill" crash minimilvus
check "single: up after the kill" up 9091
check "single: write after the kill" write 19530
check "single: down" compose down
check "single: up after down" up 9091
check "single: first write" write 19530
check "single: the container is healthy" all_healthy
check "single: read all $rows rows" read_back 19530

export COMPOSE_PROFILES=cluster
rows=0
check "cluster: up, until one proxy is ready" up 9092
check "cluster: create and write" write 19531
check "cluster: all containers are healthy" all_healthy
check "cluster: flush" api 19531 collections/flush
check "cluster: write" write 19532
check "cluster: kill one node of each role" crash {coordinator,logstore,streamingnode,querynode,datanode,proxy}-1
check "cluster: write without them" write 19532
check "cluster: read without them" read_back 19532
check "cluster: up after the kill" up 9092
check "cluster: all containers are healthy again" all_healthy
check "cluster: write after the kill" write 19531
check "cluster: down" compose down
check "cluster: no sessions remain" no_sessions_remain
check "cluster: up after down, until one proxy is ready" up 9092
check "cluster: first write" write 19531
check "cluster: all containers are healthy after down" all_healthy
check "cluster: read all $rows rows" read_back 19532
