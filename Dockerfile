# syntax=docker/dockerfile:1
# One image for every role. By default one process runs them all, with the log, the metadata and the segments in /data.
FROM mcr.microsoft.com/dotnet/sdk:11.0-aot AS build
WORKDIR /source
COPY global.json Directory.Build.props Directory.Build.targets Directory.Packages.props BannedSymbols*.txt .editorconfig ./
COPY LICENSE THIRD-PARTY-NOTICES.md ./
COPY src ./src
# Composite or Native (docs/operating/running.md).
ARG BUILD=Composite
RUN case "$BUILD" in Composite | Native) ;; *) echo "BUILD: expected Composite or Native, found '$BUILD'" >&2; exit 2 ;; esac
RUN dotnet publish src/Host -c Release -o /app -p:$BUILD=true

FROM mcr.microsoft.com/dotnet/runtime-deps:11.0
# Testcontainers and Milvus's own compose files use curl as the health check.
RUN apt-get update && apt-get install -y --no-install-recommends curl && rm -rf /var/lib/apt/lists/*
WORKDIR /app
# Else the server may start twice to set it (src/Host/README.md).
ENV DOTNET_GCgen0size=1000000
COPY --from=build /app .
COPY --chmod=755 docker-entrypoint.sh docker-healthcheck.sh ./
# /var/lib/milvus: where Milvus's own images have their volume.
RUN mkdir -p /data /var/lib/milvus && chown $APP_UID:$APP_UID /data /var/lib/milvus
USER $APP_UID
# 19530: the Milvus API, gRPC and REST. 9091: health and metrics.
EXPOSE 19530 9091
VOLUME /data
ENTRYPOINT ["/app/docker-entrypoint.sh"]
