#!/usr/bin/env bash
# The part of run.sh for a machine without Docker or an image registry. The Dockerfile and the compose file are used unchanged.
# Podman gets its own storage and namespaces and creates no cgroups, so the machine's containers, ports and firewall are unaffected.
# MINIMILVUS_CONTAINERS_CACHE names a folder that keeps the images between runs.
set -euo pipefail

if [ "${1:-}" = --isolated ]; then
  ip link set lo up
  mount -t tmpfs tmpfs /run
  if mountpoint -q /sys/fs/cgroup/unified; then umount /sys/fs/cgroup/unified; fi # crun rejects hybrid cgroups.
  export DOCKER_HOST=unix://$2/podman.sock
  podman system service --time 0 "$DOCKER_HOST" 2> "$2/service.log" &
  until [ -S "$2/podman.sock" ]; do kill -0 $! || { cat "$2/service.log"; exit 1; }; sleep 0.1; done
  tests/Containers/scenario.sh
  exit # This ends every other process in the PID namespace.
fi

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
export CONTAINERS_CONF=$work/containers.conf CONTAINERS_STORAGE_CONF=$work/storage.conf
cat > "$CONTAINERS_CONF" << END
[containers]
cgroups = "disabled"
default_ulimits = []
log_driver = "k8s-file"
[engine]
cgroup_manager = "cgroupfs"
events_logger = "file"
lock_type = "file"
runtime = "crun"
static_dir = "$work/state"
tmp_dir = "$work/tmp"
volume_path = "$work/volumes"
[network]
network_backend = "netavark"
network_config_dir = "$work/networks"
END
cat > "$CONTAINERS_STORAGE_CONF" << END
[storage]
driver = "overlay"
graphroot = "${MINIMILVUS_CONTAINERS_CACHE:-$work/images}"
runroot = "$work/run"
[storage.options.overlay]
skip_mount_home = "true"
END

quietly() { "$@" > "$work/step.log" 2>&1 || { tail -30 "$work/step.log"; echo "FAILED: $*"; exit 1; }; }
build() { quietly unshare --mount podman build --pull-never --layers --isolation chroot --format docker "$@"; }

if ! podman image exists localhost/base; then
  quietly mmdebstrap --variant=apt --include=passwd,libssl3,libicu72,ca-certificates,tzdata bookworm "$work/base.tar"
  quietly podman import "$work/base.tar" localhost/base
fi

mkdir "$work/context"
cp "$(command -v minio)" "$work/context"
for image in $(awk '($1 == "FROM" || $1 == "image:") && $2 ~ /\// {print $2}' Dockerfile docker-compose.yml); do
  build --file tests/Containers/StandIns.Dockerfile --target "$(basename "${image%:*}")" --tag "$image" "$work/context"
done

quietly dotnet restore src/Host -p:Configuration=Release -p:Composite=true --artifacts-path "$work/restore"
build --tag minimilvus:local --volume "$(dirname "$(realpath "$(command -v dotnet)")"):/sdk:ro" \
  --volume "$(dotnet nuget locals global-packages --list | cut -d' ' -f2-):/packages:ro" .
for service in $(docker-compose --profile cluster config --services); do
  podman tag minimilvus:local "$COMPOSE_PROJECT_NAME"{_,-}"$service" # The separator depends on the version of Compose.
done

unshare --net --mount --pid --mount-proc --kill-child "$0" --isolated "$work"
