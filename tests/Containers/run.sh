#!/usr/bin/env bash
# Builds the image and runs scenario.sh: with Docker and the real images if an engine answers, otherwise with Podman and stand-ins.
#   tests/Containers/run.sh [--engine]    --engine: only print which of the two it would use
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
# A separate project, because the scenario deletes its volumes.
export COMPOSE_FILE=docker-compose.yml COMPOSE_PROJECT_NAME=minimilvus-containers-test COMPOSE_PROFILES=''
if { docker compose version && docker info; } > /dev/null 2>&1; then export ENGINE=docker; else export ENGINE=podman; fi
if [ "${1:-}" = --engine ]; then echo "$ENGINE"; exit; fi

skip() { printf 'needs %s\n0 passed, 0 failed, 1 skipped\n' "$1"; exit 0; }
hash curl jq || skip "curl and jq"
if [ "$ENGINE" = docker ]; then
  echo "Engine: Docker, with the real images"
  docker compose build
  docker compose --profile cluster build --quiet # The same layers, under the name of each service.
  exec tests/Containers/scenario.sh
fi

[ "$(id -u)" = 0 ] && hash podman crun mmdebstrap docker-compose ip minio dotnet ||
  skip "Docker with Compose, or root and the tools that ./test.sh --install --containers installs"
echo "Engine: Podman, with stand-ins for the .NET, etcd and MinIO images, because Docker is not available"
exec tests/Containers/podman.sh
