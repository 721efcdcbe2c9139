#!/bin/bash
# Succeeds if the server in this container is ready or is a standby coordinator, which /healthz reports as 503.
host=${MINIMILVUS__Listen:-0.0.0.0}
case "$host" in 0.0.0.0 | ::) host=127.0.0.1 ;; esac
exec 3<> "/dev/tcp/$host/${MINIMILVUS__HttpPort:-9091}" || exit 1
printf 'GET /healthz HTTP/1.0\r\n\r\n' >&3
response=$(cat <&3)
body=${response#*$'\r\n\r\n'}
echo "$body"
[[ $response == HTTP/1.?\ 200\ * || $body == standby* ]]
