/**
 * Standalone containers are those that are not swarm tasks. They stop with the engine, and Docker restarts only those
 * with a restart policy. Those on a swarm network do not start while the node is drained, regardless of policy. skep
 * therefore records the running ones before it stops an engine, and the host retries them until they run.
 */

/** The containers that have not been restarted yet. In /run, because any other reboot would stop them too. */
export const PENDING_CONTAINERS_FILE = '/run/skep-containers';
const STARTER = '/run/skep-start-containers';

/**
 * Writes the script that retries the containers until all are running. On a drained node Docker takes up to 20 s to
 * reject each start, so they are started in parallel and nothing waits for the script. The list is rewritten only when
 * a container starts, so its age shows how long they have been down.
 */
export const WRITE_STARTER = `
cat >${STARTER} <<'STARTER'
list=${PENDING_CONTAINERS_FILE}
start() {
  left=$(sort -u $list | { while read -r id; do
    { said=$(timeout 60 docker start $id 2>&1 </dev/null) || case $said in *'No such container'*) ;; *) echo $id ;; esac; } &
  done; wait; } | sort)
  [ -n "$left" ] || { rm -f $list; return; }
  [ "$left" = "$(cat $list)" ] || { echo "$left" >$list.new && mv $list.new $list; }
}
tries=0
while [ -s $list ]; do
  # After ten minutes, something else than a drain is in the way.
  [ $tries = 0 ] || sleep $((tries < 120 ? 5 : 60))
  tries=$((tries + 1))
  start
done
STARTER
`;

/**
 * Appends the running standalone containers to `list`. A stopped engine adds nothing, so the list from an interrupted
 * attempt is preserved.
 */
export const recordStandalone = (list: string): string =>
  `timeout 10 docker ps --no-trunc --format '{{.ID}} {{.Label "com.docker.swarm.task.id"}}' 2>/dev/null | awk 'NF == 1' >>${list}`;

/**
 * For scripts that stop an engine. Stops the starter first, so that nothing starts containers or changes the list
 * meanwhile.
 */
export const RECORD_STANDALONE = `systemctl stop skep-containers.service 2>/dev/null
${recordStandalone(PENDING_CONTAINERS_FILE)}
${WRITE_STARTER}`;

/**
 * Runs the starter in its own systemd unit, independent of skep and the SSH session. Must not contain quotes, because
 * scripts embed it in quoted strings.
 */
export const START_STANDALONE = `[ ! -s ${PENDING_CONTAINERS_FILE} ] || systemd-run --quiet --collect --unit=skep-containers sh ${STARTER}`;
