# Switches on the login of the bundled etcd, which has no setting for it, before a coordinator stores anything there.
# The argument is etcd's URL. Coordinators run this at the same time, and again at every start.
set -eu
url=$1
# As a JSON string. A Secret that was made from a file often ends with a newline, which the coordinator sends too.
password=$(printf '%s\n' "$MINIMILVUS__Etcd__Password" | sed 's/[\\"]/\\&/g; s/\t/\\t/g; s/\r/\\r/g; $!s/$/\\n/' | tr -d '\n')
root=$(printf '{"name": "root", "password": "%s"}' "$password")

# The body goes through standard input, because other accounts of the node can read arguments.
post() { printf '%s' "$2" | curl -sS --noproxy '*' --max-time 10 --data-binary @- "$url/v3/auth/$1" 2>&1 || true; }

while true; do
  reply=$(post authenticate "$root")
  case "$reply" in
    *'"token"'*)
      exit 0 ;;
    *'authentication is not enabled'*)
      # A step fails if an earlier attempt or another coordinator has made it. The next login shows whether all were made.
      post user/add "$root"
      post role/add '{"name": "root"}'
      post user/grant '{"user": "root", "role": "root"}'
      post enable '{}'
      echo ;;
    *'authentication failed'*)
      echo "etcd rejects the etcdPassword of this release's Secret; restore the one with which it was first started" >&2
      exit 1 ;;
    *)
      echo "waiting for etcd: $reply" >&2 ;;
  esac
  sleep 1
done
