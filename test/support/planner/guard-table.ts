/**
 * Safety rule → guard → the test that fails without the guard. Each guard was taken out once to see that. When a rule has many guards,
 * the tables in test/controller/plan/guards have all of them; this table has the most important ones.
 * Holds have a table of their own, complete over their reasons: test/controller/holds.test.ts.
 */
export interface Guard {
  readonly rule: string;
  readonly guard: string;
  /** A file below test/, and a part of the test's title. */
  readonly file: string;
  readonly test: string;
}

const PLAN = 'controller/plan/';

const guard = (rule: string, guarded: string, file: string, test: string): Guard => ({
  rule,
  guard: guarded,
  file,
  test,
});

export const GUARDS: readonly Guard[] = [
  guard('S1', 'the table of n and reachable', 'model/quorum.test.ts', 'allows exactly the changes in the table'),
  guard(
    'S1',
    'a stopped peer counts as unreachable',
    `${PLAN}guards/guards-healing.test.ts`,
    'S1: no node is promoted while a peer is stopped, regardless of the node list',
  ),
  guard('S1', 'the leader goes last', `${PLAN}guards/guards-rollout.test.ts`, 'the leader is demoted last'),
  guard(
    'S2',
    'one change at a time',
    `${PLAN}guards/guards-rollout.test.ts`,
    'S2: no manager is demoted while another is changing its role',
  ),
  guard(
    'S2',
    'in raft, so not taken away',
    `${PLAN}guards/guards-healing.test.ts`,
    'S2: a manager that is due for replacement stays while it is in Raft',
  ),
  guard(
    'S3',
    'no swarm beside one that there is or was',
    `${PLAN}guards/guards.test.ts`,
    'S3: no swarm is initialized while a machine is in one',
  ),
  guard(
    'S3',
    'nobody joins an unnamed swarm',
    `${PLAN}guards/guards.test.ts`,
    'S3: no node joins before the record names the swarm',
  ),
  guard(
    'S4',
    'a drain ends when its tasks are elsewhere',
    `${PLAN}guards/guards.test.ts`,
    'S4: a drain is incomplete while tasks run on the node',
  ),
  guard(
    'S5',
    'what is unavailable counts',
    `${PLAN}guards/guards-rollout.test.ts`,
    'S5: nodes already unavailable count',
  ),
  guard(
    'S5',
    'what its provider takes away is drained when others serve',
    `${PLAN}guards/guards-announced.test.ts`,
    'S5: nodes that leave together respect maxUnavailable',
  ),
  guard(
    'S6',
    'what could not be looked at stays',
    `${PLAN}guards/guards.test.ts`,
    'S6: no node is removed whose machine could not be observed',
  ),
  guard(
    'S6',
    'a silent swarm loses nothing',
    `${PLAN}guards/guards.test.ts`,
    'S6: nothing is removed while the swarm is unreachable',
  ),
  guard(
    'S7',
    'the brake',
    'controller/healing-limits.slow.test.ts',
    'blocks replacements while too many nodes in a pool are unhealthy',
  ),
  guard(
    'S7',
    'the brake on what is outdated',
    `${PLAN}guards/guards-rollout.test.ts`,
    'S7: outdated nodes that are down are not removed while the circuit breaker is tripped',
  ),
  guard('S8', 'strangers are not removed', `${PLAN}guards/guards.test.ts`, 'S8: an unmanaged member is not removed'),
  guard('S8', 'skep.hold', `${PLAN}guards/guards.test.ts`, 'a node with skep.hold is not touched'),
  guard('S9', 'the policy of deletion', `${PLAN}guards/guards.test.ts`, 'S9: the Confirm policy waits for an operator'),
  guard(
    'S9',
    'a directory that vanished is no deletion',
    'controller/source-guards.slow.test.ts',
    'when the directory vanishes',
  ),
  guard(
    'S10',
    'an older term only observes',
    `${PLAN}guards/guards.test.ts`,
    'S10: a record of a later term is only observed',
  ),
  guard(
    'S10',
    'whoever slept asks for the lease first',
    'controller/loop/lease.test.ts',
    'starts nothing after a suspension',
  ),
  guard(
    'S11',
    'of engine.config only the keys are told',
    'controller/status/without-secrets.test.ts',
    'shows only the keys of engine.config',
  ),
  guard(
    'S11',
    'values of parameters from a source',
    'providers/aws/own-template/parameter-sources.test.ts',
    'are passed to the stack at creation, and disclosed nowhere else',
  ),
  guard(
    'S11',
    "AWS's words without values from a source",
    'providers/aws/own-template/parameter-sources.test.ts',
    'are redacted from AWS messages that contain them',
  ),
  guard('S11', 'errors of Docker without tokens', 'providers/swarm/problems.test.ts', 'redacts tokens and keys'),
  guard(
    'S12',
    'failed startups are counted',
    `${PLAN}guards/guards-healing.test.ts`,
    'S12: failed startups are limited to startupRetries',
  ),
  guard('S12', 'back-off bars hints', 'controller/loop/work-queue.test.ts', 'ignores hints while a key backs off'),
  guard(
    'S13',
    'no roll over local data',
    `${PLAN}guards/guards-rollout.test.ts`,
    'S13: a node with protected data is not replaced',
  ),
  guard(
    'S13',
    'no scaling down over local data',
    `${PLAN}guards/guards.test.ts`,
    'S13: a node with local data is held',
  ),
  guard(
    'S16',
    "a node's own engine is asked what lies there",
    'controller/local-data.slow.test.ts',
    'is retained when its node failed briefly and the task was rescheduled',
  ),
  guard(
    'S16',
    'what a silent engine said last counts',
    'controller/local-data.slow.test.ts',
    'is retained when its node becomes unreachable while machines cannot be observed',
  ),
  guard(
    'S14',
    'another version is computed anew',
    `${PLAN}guards/guards-rollout.test.ts`,
    'S14: a hash of another version is recomputed',
  ),
  guard(
    'S15',
    'an absence is explained',
    'controller/loop/absence.test.ts',
    'an empty directory replaced the original',
  ),
  guard(
    'S15',
    'another line of history is checked out',
    'controller/loop/lagging.test.ts',
    'is compared with the last commit that had the spec, once the history was rewritten',
  ),
  guard(
    'S17',
    'a paused update and attempts that are used up are named before',
    'controller/drains.slow.test.ts',
    'is left alone while its update is paused',
  ),
  guard(
    'S18',
    'all managers are reachable before one is stopped',
    `${PLAN}rollout/upgrade-in-place.test.ts`,
    'stops no manager while another is unreachable, even in an immediate rollout',
  ),
  guard(
    'S18',
    'asked again after its drain',
    `${PLAN}rollout/upgrade-in-place.test.ts`,
    'stops no manager when another is lost during the drain',
  ),
  guard('S19', 'whose a host is', 'model/host-view.test.ts', 'is foreign if the host is in another swarm'),
  guard('S20', 'what is given back keeps its disk', 'providers/hosts/machines.test.ts', 'keeps the data on its disk'),
  guard(
    'S21',
    'a retry concerns what is not healthy, and no job',
    `${PLAN}stacks/stacks.test.ts`,
    'restarts the tasks that Docker gave up on, and runs no job twice',
  ),
  guard(
    'S21',
    'a deployment is judged by what was seen after it',
    'controller/gather-inputs.test.ts',
    'an observation does not treat a deployment as done if it finished after the services were listed',
  ),
  guard(
    'S35',
    'a failed job blocks its dependents',
    `${PLAN}stacks/order.test.ts`,
    'leaves the application on its old version after a failed migration, which only a retry runs again',
  ),
  guard(
    'S36',
    'the swarm shows what was submitted',
    `${PLAN}stacks/order.test.ts`,
    'submits each service once, after its dependencies, although its controller keeps restarting',
  ),
  guard(
    'L4',
    'what Docker rolled back stays on the record',
    `${PLAN}stacks/stacks.test.ts`,
    'stays rolled back when the service is changed externally',
  ),
  guard(
    'S22',
    'what ssh says of a silent server',
    'cli/recover/lost-servers.test.ts',
    'recovery is refused while servers may come back',
  ),
  guard(
    'S23',
    'a deployment ends when a newer one begins',
    'controller/stacks/stacks.test.ts',
    'a hung deployment is aborted when a new one starts, and no operation outlives the controller',
  ),
  guard(
    'S23',
    'an older checkout is not followed',
    'controller/source-guards-git.slow.test.ts',
    'changes and deletes nothing, even across a failover',
  ),
  guard(
    'S24',
    'data that a task would leave behind',
    `${PLAN}drains/left-behind.test.ts`,
    'is reported with the commands to pin the service and to discard the data',
  ),
  guard(
    'S25',
    'the record has a restart before it begins',
    `${PLAN}rollout/restarts.test.ts`,
    'records the server before the reboot, and again when it is drained',
  ),
  guard(
    'S25',
    'a reason counts once',
    `${PLAN}rollout/restarts.test.ts`,
    'does not reboot again when it still reports the same reason',
  ),
  guard(
    'S25',
    'one that is away stops the others',
    `${PLAN}rollout/restarts.test.ts`,
    'while one has not returned, and the hold reports what to check',
  ),
  guard(
    'S25',
    'a server knows for which restart it booted',
    'providers/remote/restart-script.test.ts',
    'reboots once per request, then tests the engine',
  ),
  guard(
    'L1',
    'holds are looked at again',
    'controller/next-reconcile.test.ts',
    'is due within seconds if a finishing task or a manual fix may clear the hold',
  ),
  guard(
    'L1',
    'a broken canary goes first',
    `${PLAN}guards/guards-rollout.test.ts`,
    'a broken canary cannot block its own fix',
  ),
  guard(
    'L2',
    'names follow from the record',
    `${PLAN}guards/guards-healing.test.ts`,
    'L2: machines are created under the record revision that determines their names',
  ),
  guard(
    'L2',
    'what was made and never started',
    'controller/healing-limits.slow.test.ts',
    'is started if the controller crashed between creating and starting it',
  ),
  guard(
    'L3',
    'a changed document passes everything',
    'controller/loop/work-queue.test.ts',
    'prioritizes spec changes, then operations, then resyncs',
  ),
  guard(
    'L3',
    'it is on the record before anything follows',
    `${PLAN}guards/guards-rollout.test.ts`,
    'a rollout is recorded before any of its steps run',
  ),
  guard(
    'L5',
    'what skep prints is a command that it has',
    'model/commands.test.ts',
    'commands for users are defined only in',
  ),
  guard(
    'S26',
    'data that a new version would leave behind',
    `${PLAN}stacks/data-left.test.ts`,
    'is held when the compose files move it to another node, and proceeds once an operator confirms',
  ),
  guard(
    'S27',
    'what keeps a service where its data is',
    `${PLAN}stacks/data-left.test.ts`,
    'stays pinned while its node is down',
  ),
  guard(
    'S28',
    'the last good backup stays',
    `${PLAN}backups/retention.test.ts`,
    'removes nothing while backups are much smaller, until an operator accepts the size',
  ),
  guard('S33', 'snapshots of other swarms stay', `${PLAN}backups/retention.test.ts`, 'never removes a snapshot %s'),
  guard(
    'S33',
    'recent snapshots stay',
    `${PLAN}backups/retention.test.ts`,
    'removes nothing that is younger than 48 hours, so hourly backups do not displace each other',
  ),
  guard(
    'S34',
    'a new service waits for its data',
    `${PLAN}backups/awaiting.test.ts`,
    'holds back a new service, and those that share its volume, when %s',
  ),
  guard(
    'S40',
    'a reinstalled server takes no task of a service whose data it has lost',
    `${PLAN}backups/missing-data.test.ts`,
    'joins at once, and is admitted only once the service is held',
  ),
  guard(
    'S29',
    'a service starts on its new node with the last copy',
    `${PLAN}moves/moves.test.ts`,
    'loses nothing when the controller is killed before and after each step',
  ),
  guard(
    'S29',
    'who uses the same volume stops first, and follows',
    `${PLAN}moves/moves.test.ts`,
    'includes services that share the volume, and never lets two nodes write, even if the controller is killed at each step',
  ),
  guard(
    'S30',
    'three looks before anything counts',
    'model/network/watch.test.ts',
    'is confirmed after three probes and 30 seconds',
  ),
  guard(
    'S30',
    'a lost name costs one restart',
    'simulation/networks.test.ts',
    'restores a missing DNS record with one service restart',
  ),
  guard(
    'S31',
    'a server whose network is closed keeps its node',
    'simulation/networks.test.ts',
    'accepts no tasks until the port is open, and is reported after a minute',
  ),
  guard(
    'S32',
    'a cluster with a failed stack, a missing task or an overdue backup is not reported as healthy',
    'controller/status/health.test.ts',
    'is False while a stack has failed, and Ready stays True',
  ),
  guard(
    'S37',
    'the spec limits the capacity',
    'providers/aws/group-launches.test.ts',
    'without the one in Standby and within the limit',
  ),
  guard('S38', 'a healthy rollout is no problem', 'notify/quiet.test.ts', 'for a successful rollout'),
  guard(
    'L7',
    'each service has its own alert',
    'notify/outages.test.ts',
    'is notified and resolved while another stack stays broken',
  ),
  guard(
    'L6',
    'a service that is not reached is in the status',
    'simulation/networks.test.ts',
    'is Degraded within 90 seconds, with a message that names the service, node and time',
  ),
];
