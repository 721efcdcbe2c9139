#!/bin/sh
# What the container runs: `minimilvus run` with the arguments given, or Milvus's own `milvus run standalone` with its volume and its names of settings.
# MINIMILVUS_ROOT, MINIMILVUS_APP and MINIMILVUS_MOUNTS move the places where it looks, for tests.
data="$MINIMILVUS_ROOT/data"
if [ "$1" = milvus ]; then
  for word in milvus run standalone; do
    [ "$1" = "$word" ] || { echo "docker-entrypoint.sh: expected 'milvus run standalone', found '$*'" >&2; exit 2; }
    shift
  done
  # Milvus's place, where something is mounted there or lies there. Else it would go with the container; and whoever has data in ours keeps it.
  place="$MINIMILVUS_ROOT/var/lib/milvus"
  if [ -z "$(ls -A "$data" 2> /dev/null)" ]; then
    if [ -n "$(ls -A "$place" 2> /dev/null)" ] || grep -qs " $place " "${MINIMILVUS_MOUNTS:-/proc/self/mounts}"; then data="$place"; fi
  fi
  # Testcontainers starts Milvus this way and expects no login. This is only a default: a setting, a root password or the data overrules it.
  export MINIMILVUS__Common__Security__DefaultAccess="${MINIMILVUS__Common__Security__DefaultAccess:-Everybody}"
fi

take() { [ -z "$2" ] || export "MINIMILVUS__$1=$2"; }
take Common__Security__AuthorizationEnabled "$COMMON_SECURITY_AUTHORIZATIONENABLED"
take Common__Security__DefaultRootPassword "$COMMON_SECURITY_DEFAULTROOTPASSWORD"
take Common__Security__TlsMode "$COMMON_SECURITY_TLSMODE"
take Tls__ServerPemPath "$TLS_SERVERPEMPATH"
take Tls__ServerKeyPath "$TLS_SERVERKEYPATH"
take Tls__CaPemPath "$TLS_CAPEMPATH"
# RoleListen must be an address that other roles can reach, and Docker assigns it only when the container starts.
if [ "$MINIMILVUS_DETECT_ADDRESS" = 1 ] && [ -z "$MINIMILVUS__RoleListen" ]; then
  addresses=$(hostname -i)
  [ -n "$addresses" ] || { echo "docker-entrypoint.sh: expected the container's address from 'hostname -i', found none; set MINIMILVUS__RoleListen" >&2; exit 2; }
  export MINIMILVUS__RoleListen="${addresses%% *}"
fi
export MINIMILVUS__Listen="${MINIMILVUS__Listen:-0.0.0.0}"
exec "${MINIMILVUS_APP:-/app}/minimilvus" run --data "$data" "$@"
