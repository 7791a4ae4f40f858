# restic's local cache. Source common.sh first.
#
# A cache that outlives a job hides damage: restic would read directories from it that the repository has lost. So only the
# index and the snapshots are shared between jobs, for one day, and the directories ("data") stay in the container.
#
# Many of these containers have live data, so the scripts delete nothing themselves. restic removes its own cache.

# The day's volume, if cache-volume.ts has mounted it.
CACHE_VOLUME=/skep-cache
JOB_CACHE=$TMPDIR/skep-cache
MIN_FREE_BYTES=2000000000

# The value of --cache-dir. Empty: no cache.
cache=''

has_room() { [ $(($(stat -f -c '%a * %S' "$1" || echo 0))) -ge $MIN_FREE_BYTES ]; }

has_room_for_cache() { has_room "$TMPDIR" && { [ ! -d $CACHE_VOLUME ] || has_room $CACHE_VOLUME; }; }

# A subshell may have deleted the cache.
has_cache() { [ -n "$cache" ] && [ -d "$JOB_CACHE/$repository_id" ]; }

delete_cache() {
  local directory
  for directory in "$JOB_CACHE" "$shared_cache"; do
    [ ! -d "$directory/$repository_id" ] || restic --quiet --cache-dir "$directory" cache --cleanup --max-age 0
  done
  return 0
} >/dev/null 2>&1

# open_cache REPOSITORY_ID: selects the best cache that is usable, or none.
open_cache() {
  local owner directories
  repository_id=$1
  [ -n "$repository_id" ] || return 0
  # With userns-remap, root is not the same user in all containers.
  read -r _ owner _ </proc/self/uid_map
  shared_cache=$CACHE_VOLUME/${owner:-0}
  directories=$JOB_CACHE/$repository_id/data
  if ! has_room_for_cache || ! mkdir -p "$directories"; then
    delete_cache
    return 0
  fi
  cache=$JOB_CACHE
  if [ -d $CACHE_VOLUME ] && mkdir -p "$shared_cache/$repository_id"; then
    ln -s "$directories" "$shared_cache/$repository_id/"
    [ "$(readlink "$shared_cache/$repository_id/data")" != "$directories" ] || cache=$shared_cache
  fi
  # restic has no limit for the size of its cache.
  while sleep 2; do has_room_for_cache || delete_cache; done &
} >/dev/null 2>&1

# From here on, restic reads nothing that an earlier job has cached.
leave_shared_cache() { [ -z "$cache" ] || cache=$JOB_CACHE; }

# Passes restic's errors on, except those of the cache. Then prints restic's exit code, followed by " cache" if there were any.
filter_cache_errors() {
  local line pid code=1 suffix='' is_stopped=''
  # A broken pipe would kill restic before it removes its lock.
  trap '' TERM
  while IFS= read -r line; do
    case $line in
      skep-pid:*) pid=${line#*:} ;;
      *skep-exit:*) code=${line##*:} ;;
      # restic would retry for 15 minutes, as if the download had failed.
      *'retrying after'*/skep-cache/*)
        [ -n "$is_stopped" ] || kill "$pid" 2>/dev/null
        suffix=' cache' is_stopped=1
        ;;
      */skep-cache/* | *'unable to open cache'*) suffix=' cache' ;;
      *) [ -n "$is_stopped" ] || printf '%s\n' "$line" >&2 ;;
    esac
  done
  echo "$code$suffix"
}

# try_with_cache ARGS...: runs restic with its output in $TMPDIR/restic-output, and sets restic_code. If the cache has failed,
# deletes it and returns 1. The exit code does not show that: a listing omits the snapshots that restic could not cache.
# shellcheck disable=SC2034
try_with_cache() {
  local result
  result=$({
    # shellcheck disable=SC2086 # a command with its arguments
    sh -c 'echo "skep-pid:$$" >&2; exec "$@"' sh ${RESTIC_PREFIX-} restic --quiet --cache-dir "$cache" "$@" 2>&1 >"$TMPDIR/restic-output"
    echo "skep-exit:$?"
  } | filter_cache_errors)
  restic_code=${result% cache}
  [ "$restic_code" != "$result" ] || return 0
  delete_cache
  cache=''
  return 1
}
