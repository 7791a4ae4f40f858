# Lists the snapshots of the cluster $SKEP_CLUSTER. Takes no lock. Prints nothing if no repository exists.
. "${0%/*}/common.sh"
. "${0%/*}/repository.sh"

if connect; then
  RESTIC_PREFIX='timeout 300'
  run_restic --json --no-lock snapshots --tag "cluster=$SKEP_CLUSTER"
else
  report hasRepository false
fi
