# Replacements for the images that the Dockerfile and the compose file would pull. The base is a minimal Debian without curl.
FROM localhost/base AS sdk
# podman.sh mounts both folders.
ENV PATH=/sdk:/usr/bin:/bin RestoreSources=/packages NuGetAudit=false DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1

FROM localhost/base AS runtime-deps
ENV APP_UID=1654 ASPNETCORE_HTTP_PORTS=8080 DOTNET_RUNNING_IN_CONTAINER=true
RUN useradd --uid $APP_UID --user-group --create-home app

FROM localhost/base AS etcd
RUN apt-get update && apt-get install -y --no-install-recommends etcd-server etcd-client

FROM localhost/base AS silo
RUN apt-get update && apt-get install -y --no-install-recommends curl
COPY minio /usr/bin/
ENTRYPOINT ["minio"]
