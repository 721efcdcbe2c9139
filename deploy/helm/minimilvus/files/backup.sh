# The backup job. The argument is the number of complete backups to keep. The volume holds:
#   backup-TIME       a complete backup; only a newer complete one replaces it
#   incomplete-TIME   a backup that lacks something; at least the newest is kept until a backup succeeds
#   unfinished        the backup that is being written or deleted
set -eu
keep=$1
cd "${MINIMILVUS_ROOT:-}/backups"

list() { ls | grep -E "^$1-[0-9]{8}T[0-9]{6}Z\$" || true; }
count() { list "$1" | wc -l; }

# Renames first, so that a kill leaves no partly deleted folder under the name of a backup.
keep_newest() {
  for folder in $(list "$1" | head -n "-$2"); do
    echo "deleting $folder"
    mv -T "$folder" unfinished
    rm -rf unfinished
  done
}

# Incomplete backups may use the places that complete ones leave empty, and one more.
limit_incomplete() {
  spare=$((keep - $(count backup)))
  keep_newest incomplete $((spare > 0 ? spare + $1 : $1))
}

is_full() {
  largest=$(du -sk $(list backup) $(list incomplete) | cut -f1 | sort -n | tail -n 1)
  [ "$(df -k --output=avail . | tail -n 1)" -lt "$largest" ]
}

# concurrencyPolicy does not cover a job that was created by hand. Other errors mean that the volume has no locks.
exec 9>> .lock
flock -n -E 75 9 || [ $? != 75 ] || { echo "another backup is running" >&2; exit 75; }
rm -rf unfinished

# Release 0.7.0 named incomplete backups like complete ones. Its catalog lists a damaged collection first among the omissions.
for folder in $(list backup); do
  if grep -as -A 1 '^  "LeftOut": \[$' "$folder/objects/catalog.json" | grep -aq 'whose files are damaged'; then
    mv -T "$folder" "incomplete-${folder#backup-}"
  fi
done

# Incomplete backups give up their space for the next attempt, except for the last backup on the volume.
while [ "$(count incomplete)" -gt 0 ] && [ $(($(count backup) + $(count incomplete))) -gt 1 ] && is_full; do
  keep_newest incomplete $(($(count incomplete) - 1))
done

time=$(date -u +%Y%m%dT%H%M%SZ) status=0
"${MINIMILVUS_APP:-/app}/minimilvus" backup --all --to unfinished || status=$?
if [ $status = 0 ]; then
  mv -T unfinished "backup-$time"
  keep_newest backup "$keep"
  limit_incomplete 0
elif [ $status = 1 ] && [ -e unfinished/objects/catalog.json ]; then
  mv -T unfinished "incomplete-$time"
  limit_incomplete 1
else
  rm -rf unfinished
fi
exit $status
