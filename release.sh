#!/usr/bin/env bash
# Builds the files of a release in out/release. It uploads nothing.
#   ./release.sh STEP [ARGUMENT…]      the arguments go to dotnet, docker or helm
#   version    print the version
#   packages   the libraries and both tools
#   server     the self-contained server for this platform
#   native     the native server for this platform
#   image      the container image for this platform; needs Docker. With MINIMILVUS_BUILD=Native, that of the native server
#   chart      the Helm chart; needs Helm
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")"
version=$(sed -n 's|.*<VersionPrefix>\(.*\)</VersionPrefix>.*|\1|p' Directory.Build.props)
out=$PWD/out/release
mkdir -p "$out"

publish() { # name, arguments of dotnet publish
  local name
  name=$1-$version-$(dotnet msbuild src/Host -getProperty:NETCoreSdkPortableRuntimeIdentifier)
  rm -rf "out/$name"
  dotnet publish src/Host -c Release -o "out/$name" "${@:2}"
  tar -czf "$out/$name.tar.gz" -C out "$name"
}

case "${1:-}" in
  version) echo "$version" ;;
  packages)
    # A feed holds one package for all platforms.
    for project in src/packages.slnf samples/Rag; do
      dotnet pack "$project" -c Release -p:PortableTool=true -p:PackageOutputPath="$out" "${@:2}"
    done ;;
  server) publish minimilvus -p:Composite=true "${@:2}" ;;
  native) publish minimilvus-native -p:Native=true "${@:2}" ;;
  image)
    build=${MINIMILVUS_BUILD:-Composite}
    [ "$build" = Native ] && name=minimilvus-native || name=minimilvus
    docker build --tag "$name:$version" --label "org.opencontainers.image.version=$version" --build-arg "BUILD=$build" "${@:2}" .
    platform=$(docker image inspect --format '{{.Os}}-{{.Architecture}}' "$name:$version")
    docker save "$name:$version" | gzip > "$out/$name-image-$version-$platform.tar.gz" ;;
  chart) helm package deploy/helm/minimilvus --destination "$out" "${@:2}" ;;
  *) sed -n '2,9s/^# //p' release.sh >&2; exit 2 ;;
esac
