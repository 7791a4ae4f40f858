import { shellQuote } from '../base/shell-quote.ts';

import type { SshSettings } from './cluster-spec/ssh-schema.ts';
import type { ProviderKind } from './ids.ts';
import { TRAITS } from './provider-traits.ts';
import type { RetrySubject } from './retry.ts';
import { LABEL } from './swarm/labels.ts';

/**
 * Every command that skep suggests to users. Tests reject such commands elsewhere in the source, and check each against
 * the available options.
 *
 * The operator replaces FILE and other uppercase words.
 */

/**
 * Stands for the cluster's name in code that knows no cluster: SSH connections, network probes, the translation of
 * Compose files, and the doctor's checks of a swarm that skep may not manage. Their callers apply `withName`. The planner has
 * the name, and passes it.
 */
export const UNNAMED_CLUSTER = 'NAME';

type AwsCliValue = string | number | object;

/** Quotes a word for the shell, since paths may contain spaces. */
const quoteShellWord = (word: string): string => (/^[\w@%+=:,./…-]+$/.test(word) ? word : shellQuote(word));

const line = (...words: readonly (string | false | undefined)[]): string =>
  words.filter((word) => word !== false && word !== undefined && word !== '').join(' ');

export interface RecoverArguments {
  /** Servers that are permanently down. */
  readonly lost?: readonly string[];
  readonly survivor?: string | undefined;
  /** A backup and its key file. */
  readonly from?: string | undefined;
  readonly keyFile?: string | undefined;
  readonly unlockKeyFile?: string | undefined;
  readonly startOver?: boolean | undefined;
}

interface RollbackOptions {
  readonly to?: string | undefined;
  readonly services?: readonly string[] | undefined;
  readonly cancel?: boolean;
}

const option = (name: string, value: string | null | undefined): string =>
  value == null ? '' : `${name} ${quoteShellWord(value)}`;

/** skep commands, run on the controller's host. */
export const SKEP = {
  abort: (cluster: string) => `skep abort ${cluster}`,
  /** @param server an SSH destination */
  adopt: (server: string, cluster: string, { user, identityFile, config, jump }: Partial<SshSettings> = {}) =>
    line(
      `skep adopt ${user && !server.includes('@') ? `${user}@${server}` : server}`,
      option('-i', identityFile),
      option('-F', config),
      ...[jump ?? []].flat().map((bastion) => option('-J', bastion)),
      `--name ${cluster}`,
    ),
  /** Prints a server's swarm as a cluster spec, without changing anything. */
  adoptShow: (server: string) => `skep adopt ${server} --show`,
  backUp: (cluster: string, service: string) => `skep backup ${cluster} ${service}`,
  /** Without a service: all services that await a restore. */
  restore: (cluster: string, service?: string, at?: string) =>
    line('skep restore', cluster, service, option('--at', at)),
  restoreFrom: (cluster: string, service: string, source: string) =>
    `skep restore ${cluster} ${service} --from-service ${source}`,
  restoreLostNode: (cluster: string, node: string) => `skep restore ${cluster} --lost-node ${node}`,
  startEmpty: (cluster: string, service: string) => `skep restore ${cluster} ${service} --empty`,
  listBackups: (cluster: string, service?: string) => line('skep backups', cluster, service),
  listReplaced: (cluster: string, id?: string) => line('skep replaced', cluster, id),
  removeReplaced: (cluster: string, id: string) => `skep replaced ${cluster} ${id} --remove`,
  listSecrets: (cluster: string) => `skep secrets ${cluster}`,
  saveSecrets: (cluster: string, stack?: string) => line('skep secrets', cluster, stack, '--save DIRECTORY'),
  purgeSecrets: (cluster: string, stack: string) => `skep secrets ${cluster} ${stack} --purge`,
  undoRestore: (cluster: string, service: string) => `skep restore ${cluster} ${service} --undo`,
  /** @param source the node that an unverified move has left */
  returnToSource: (cluster: string, service: string, source: string) =>
    `skep restore ${cluster} ${service} --undo --to ${source}`,
  /** @param change the digest of a held change. If omitted, confirms the cluster's deletion. */
  confirm: (cluster: string, change?: string) => line('skep confirm', cluster, option('--change', change)),
  confirmUpgrade: (cluster: string, change: string) => `skep confirm ${cluster} --upgrade ${change}`,
  /** Deploys a new major version of a database without converting its data. */
  confirmAsIs: (cluster: string, change: string) => `skep confirm ${cluster} --as-is ${change}`,
  connect: (cluster: string) => `skep connect ${cluster}`,
  /** Only for simulated clusters. */
  crash: (cluster: string) => `skep crash ${cluster}`,
  /** @param from the spec file to copy */
  create: (cluster: string, from: string) => `skep create ${cluster} --from ${quoteShellWord(from)}`,
  deploy: (cluster?: string, stack?: string) => line('skep deploy', cluster, option('--name', stack)),
  deployWith: (args: readonly string[]) => line('skep deploy', ...args.map(quoteShellWord)),
  /** @param command a Docker command, run on any reachable manager */
  docker: (cluster: string, command: string) => `skep docker ${cluster} -- ${command}`,
  doctor: (file?: string) => line('skep doctor', file),
  events: (cluster: string) => `skep events ${cluster}`,
  /** @param on the task's node. If omitted, any running task is used. */
  exec: (cluster: string, task: string, command: string, node?: string) =>
    line(`skep exec ${cluster} ${task}`, option('--node', node), `-- ${command}`),
  explain: (cluster: string, service?: string) => line('skep explain', cluster, service),
  firstBackup: (cluster: string, repository: string) => line('skep backup', cluster, option('--to', repository)),
  /** @param ports as `skep forward` takes them: `5432`, or `15432:5432` */
  forward: (cluster: string, task: string, ports: string) => `skep forward ${cluster} ${task} ${ports}`,
  /** @param server an SSH destination */
  init: (server: string, cluster?: string) => line(`skep init ${server}`, option('--name', cluster)),
  replaceServer: (server: string, lost: string, cluster?: string) =>
    line(`skep init ${server} --replace ${lost}`, option('--name', cluster)),
  install: (cluster: string, git?: { readonly url: string; readonly branch: string }) =>
    line('skep install', cluster, option('--git', git?.url), option('--branch', git?.branch)),
  logs: (cluster: string, task: string, node?: string) =>
    line(`skep logs ${cluster} ${task} --tail 100`, option('--node', node)),
  /** @param node the destination for the service and its data */
  move: (cluster: string, service: string, node: string) => `skep move ${cluster} ${service} ${node}`,
  pause: (cluster: string) => `skep pause ${cluster}`,
  plan: () => 'skep plan',
  ps: (cluster: string, service?: string) => line('skep ps', cluster, service),
  push: (
    cluster: string,
    { force = false, notifyFile }: { readonly force?: boolean; readonly notifyFile?: string } = {},
  ) => line('skep push', cluster, force && '--force', option('--notify-file', notifyFile)),
  pushWithoutStack: (cluster: string, stack: string) => `skep push ${cluster} --remove-stack ${stack}`,
  listVolumes: (cluster: string) => `skep volumes ${cluster}`,
  /** @param server if omitted, all servers that need a reboot */
  reboot: (cluster: string, server?: string) => line('skep reboot', cluster, server),
  recover: (cluster: string, options: RecoverArguments = {}) =>
    line(
      `skep recover ${cluster}`,
      option('--survivor', options.survivor),
      option('--from', options.from),
      option('--key-file', options.keyFile),
      option('--unlock-key-file', options.unlockKeyFile),
      options.startOver && '--start-over',
      options.lost && option('--lost', options.lost.join(',')),
    ),
  release: (cluster?: string) => line('skep unmanage', cluster),
  replaceRelease: (cluster: string, stack: string) => `skep deploy ${cluster} --name ${stack} --replace`,
  resume: (cluster: string) => `skep resume ${cluster}`,
  setImage: (cluster: string, service: string, image: string) => line('skep set-image', cluster, service, image),
  retry: (cluster: string, subject: RetrySubject) => `skep retry ${cluster} --${subject.replace('/', ' ')}`,
  rm: (cluster: string) => `skep rm ${cluster}`,
  /** Needs no spec. */
  rmInRegion: (cluster: string, region: string) => `skep rm ${cluster} --region ${region}`,
  /** Also deletes the stack and the table that the clusters of a region share. */
  rmAccountStack: (cluster: string, region: string) => `skep rm ${cluster} --region ${region} --delete-account-stack`,
  rollback: (cluster: string, stack?: string, { to, services = [], cancel }: RollbackOptions = {}) =>
    line(
      'skep rollback',
      cluster,
      stack,
      option('--to', to),
      ...services.map((name) => option('--service', name)),
      cancel && '--cancel',
    ),
  rolloutNow: (cluster: string) => `skep rollout ${cluster} --now`,
  run: () => 'skep run',
  /** Creates a demo cluster if no other is declared. */
  runDemo: () => 'skep run --demo',
  /** Runs the pending work, then exits. */
  runOnce: () => 'skep run --once',
  runAs: (owner?: string) => line('skep run --owner', owner && quoteShellWord(owner)),
  runWithWeb: () => 'skep run --web HOST:PORT',
  /** @param size a number of nodes, or a range such as `2..10` */
  scale: (cluster: string, pool: string, size: number | string, duration?: string) =>
    line(`skep scale ${cluster} ${pool}=${size}`, option('--for', duration)),
  fullStatus: (cluster: string) => `skep status ${cluster} --all`,
  status: (cluster?: string) => line('skep status', cluster),
  trust: (cluster: string, server: string) => `skep trust ${cluster} ${server}`,
  uninstall: (cluster: string) => `skep uninstall ${cluster}`,
  update: (cluster: string, path: string, value: number | string | boolean) =>
    `skep update ${cluster} --set ${path}=${value}`,
  /** @param lists the new items, by the path of each list */
  updateLists: (cluster: string, lists: Readonly<Record<string, readonly string[]>>) =>
    line(
      `skep update ${cluster}`,
      ...Object.entries(lists).map(([path, items]) => `--set ${quoteShellWord(`${path}=[${items.join(',')}]`)}`),
    ),
  updateAgent: (cluster: string, { source, sha256 }: { readonly source: string; readonly sha256: string }) =>
    `skep update ${cluster} --set spec.aws.agent.source=${source} --set spec.aws.agent.sha256=${sha256} --sync`,
  upSimulated: () => 'skep up demo --provider simulated',
  validate: (path: string) => `skep validate ${quoteShellWord(path)}`,
  waitUntilReady: (cluster: string) => `skep wait ${cluster} --for=Ready`,
  waitForWatch: (cluster: string, stack: string, watch: string) =>
    `skep wait ${cluster} --stack=${stack} --well-for=${watch}`,
  waitUntilDeployed: (cluster: string, stack?: string) =>
    `skep wait ${cluster} ${stack === undefined ? '--for=Deployed' : `--stack=${stack}`}`,
  removeStack: (stack: string) => `skep cloudformation down ${stack}`,
  /** @param resources resources that cannot be deleted */
  removeStackRetaining: (stack: string, resources: readonly string[]) =>
    `skep cloudformation down ${stack} --retain-resources ${resources.join(' ')}`,
  serveStacks: () => 'skep cloudformation serve',
} as const;

/**
 * Docker commands that resolve a hold, drift or notice. Users paste them on the controller's host, where plain `docker`
 * does not reach a manager. The list is complete: a test runs each command in a shell against a real cluster.
 */
export const REMEDIATION_COMMANDS = {
  activate: (cluster: string, node: string) => SKEP.docker(cluster, `node update --availability active ${node}`),
  removeHoldLabel: (cluster: string, node: string) => SKEP.docker(cluster, `node update --label-rm skep.hold ${node}`),
  promote: (cluster: string, node: string) => SKEP.docker(cluster, `node promote ${node}`),
  demote: (cluster: string, node: string) => SKEP.docker(cluster, `node demote ${node}`),
  removeMember: (cluster: string, node: string) => SKEP.docker(cluster, `node rm --force ${node}`),
  rollBack: (cluster: string, service: string) => SKEP.docker(cluster, `service rollback ${service}`),
  /** Allows all data on the node's disk to be discarded. */
  discardNodeData: (cluster: string, node: string) =>
    SKEP.docker(cluster, `node update --label-add ${LABEL.data}=discard ${node}`),
  discardServiceData: (cluster: string, service: string) =>
    SKEP.docker(cluster, `service update --label-add ${LABEL.data}=discard ${service}`),
  /** Docker restarts no task that already runs on a node that meets the new constraint. */
  pinToNode: (cluster: string, service: string, node: string) =>
    SKEP.docker(cluster, `service update --constraint-add node.hostname==${node} ${service}`),
  stopInDrain: (cluster: string, service: string) =>
    SKEP.docker(cluster, `service update --label-add skep.drain=force ${service}`),
  /** Stops a drain from waiting for this service. */
  skipInDrain: (cluster: string, service: string) =>
    SKEP.docker(cluster, `service update --label-add skep.drain=skip ${service}`),
  /** Restarts the service's tasks. LARGER is a placeholder for another network in the swarm. */
  leaveNetwork: (cluster: string, service: string, network: string) =>
    SKEP.docker(cluster, `service update --network-add LARGER --network-rm ${network} ${service}`),
  forceUpdate: (cluster: string, service: string) => SKEP.docker(cluster, `service update --force ${service}`),
  stopProbing: (cluster: string, service: string) =>
    SKEP.docker(cluster, `service update --label-add ${LABEL.probe}=off ${service}`),
  rotateRoot: (cluster: string) => SKEP.docker(cluster, 'swarm ca --rotate'),
  /** Prints the command that joins a server to the swarm. */
  showJoinCommand: (cluster: string) => SKEP.docker(cluster, 'swarm join-token worker'),
  showUnlockKey: (cluster: string) => SKEP.docker(cluster, 'swarm unlock-key'),
  disableAutolock: (cluster: string) => SKEP.docker(cluster, 'swarm update --autolock=false'),
  /** Removes a volume from the host's engine. */
  removeDisk: (volume: string) => `docker volume rm ${volume}`,
  unpause: (machine: string) => `docker unpause ${machine}`,
  /** Restarts a node that is a container. */
  restartNode: (machine: string) => `docker restart ${machine}`,
  /** A command for one machine's engine. Only the `local` provider can run it from the host. */
  unlock: (machine: string, provider: ProviderKind) => TRAITS[provider].onMachine(machine, 'swarm unlock'),
  leave: (machine: string, provider: ProviderKind) => TRAITS[provider].onMachine(machine, 'swarm leave --force'),
} as const;

/** Docker derives an overlay endpoint's MAC address from its IP address (moby, libnetwork/netutils). */
const macOf = (address: string): string =>
  ['02:42', ...address.split('.').map((part) => Number(part).toString(16).padStart(2, '0'))].join(':');

/** The `protocol` value that distinguishes a repaired neighbor entry from Docker's own. Unassigned in iproute2. */
export const REPAIRED_ENTRY_PROTOCOL = 115;

const inNamespace = (namespace: string, command: string): string =>
  `nsenter --net=/var/run/docker/netns/${namespace} ${command}`;

/** Commands that users run on their own servers. */
export const ON_SERVER = {
  /** Removes the newest node of a pool of a `local` cluster, without a drain. */
  crashLocalNode: (cluster: string, pool: string) =>
    `docker rm -fv $(docker ps -ql -f label=${LABEL.cluster}=${cluster} -f label=${LABEL.pool}=${pool})`,
  /** @param location a volume or a directory on the node */
  listFiles: (location: string, directory: string, image: string) =>
    `docker run --rm -v ${quoteShellWord(`${location}:/old:ro`)} --entrypoint ls ${quoteShellWord(image)} -lA ${quoteShellWord(`/old/${directory}`)}`,
  initSwarm: () => 'docker swarm init',
  /** For a node whose swarm is gone. Docker does not let a manager leave without `--force`. */
  forceLeaveSwarm: () => 'docker swarm leave --force',
  /** Moves the swarm state of a locked or broken engine aside. */
  setSwarmAside: () =>
    'at=$(docker info -f {{.DockerRootDir}}); systemctl stop docker.socket docker; mv $at/swarm $at/swarm.$(date +%s); systemctl start docker',
  demote: (node: string) => `docker node demote ${node}`,
  promote: (node: string) => `docker node promote ${node}`,
  /** @param id the ID of a down node, whose name another node may share */
  removeNode: (id: string) => `docker node rm ${id}`,
  /** The swarm picks up the new name within 20 seconds. */
  rename: (name: string) => `hostnamectl set-hostname ${name}`,
  /** Retains the project's volumes. */
  stopComposeProject: () => 'docker compose down',
  startContainers: (names: string) => `docker start ${names}`,
  removeNetwork: (network: string) => `docker network rm ${quoteShellWord(network)}`,
  /** Copies a directory of the service's newest task on this node into the working directory. The image needs no tools. */
  copyFromTask: (service: string, path: string) =>
    `docker cp $(docker ps -qlf status=running -f label=com.docker.swarm.service.name=${service}):${quoteShellWord(path)} ${service}${path.replace(/[^\w.-]/g, '-')}`,
  /** Needs the repository and its credentials in the environment. */
  saveSnapshot: (id: string) => `restic restore ${id} --target DIRECTORY`,
  /** Needs the same environment. */
  listFinalCopies: () => 'restic snapshots --tag moving,way=files',
  removeVolume: (volume: string) => `docker volume rm ${volume}`,
  /** Removes the copy of the record and the marker that claims the server. */
  removeSkepVolumes: () => 'docker volume ls -qf label=skep.owner | xargs -r docker volume rm',
  /** Package names vary between servers, and apt rejects unknown names. */
  unholdPackages: () => "apt-mark showhold | grep -E 'docker|containerd' | xargs apt-mark unhold",
  /** Excludes these packages from the system's own upgrades. */
  holdPackages: (packages: string) => `apt-mark hold ${packages}`,
  /** In apt's configuration, the last file wins. */
  disableAutoReboot: (system: 'apt' | 'dnf') =>
    system === 'apt'
      ? `echo 'Unattended-Upgrade::Automatic-Reboot "false";' >/etc/apt/apt.conf.d/99no-restarts`
      : "sed -i 's/^ *reboot *=.*/reboot = never/' $(ls /etc/dnf/automatic.conf /etc/dnf/dnf5-plugins/automatic.conf 2>/dev/null)",
  installUpdates: (system: 'apt' | 'dnf') =>
    system === 'apt'
      ? 'apt-get install unattended-upgrades && dpkg-reconfigure -plow unattended-upgrades'
      : 'dnf upgrade --security',
  showUnit: (unit: string) => `systemctl status ${unit}`,
  listVolumes: () => 'docker volume ls',
  showDiskUse: () => 'docker system df',
  startEngine: () => 'systemctl start docker',
  restartEngine: () => 'systemctl restart docker',
  reloadEngine: () => 'systemctl reload docker',
  showEngineLog: () => 'journalctl -u docker',
  showControllerLog: () => 'sudo journalctl -u skep-controller',
  enableNtp: () => 'timedatectl set-ntp true',
  /**
   * Lasts until the next reboot. Limited to these addresses, because anyone who reaches the VXLAN port can access the
   * overlay networks.
   */
  openPort: (port: number, protocol: 'tcp' | 'udp', from: readonly string[]) =>
    `iptables -I INPUT -s ${from.join(',')} -p ${protocol} --dport ${port} -j ACCEPT`,
  /**
   * Admits only these addresses to the swarm's ports, now and whenever Docker starts. A later run replaces the list.
   * Docker also listens on IPv6, unless the kernel has none. A server gets iptables together with Docker. The script deletes
   * the earlier jumps in the transaction that inserts the new ones, so they neither accumulate nor lapse.
   */
  limitSwarmPorts(from: readonly string[], dataPathPort: number) {
    const jumps = ['tcp --dport 2377', 'tcp --dport 7946', 'udp --dport 7946', `udp --dport ${dataPathPort}`];
    const write = (file: string, sources: readonly string[]): string => {
      const accept = sources.length > 0 ? [`-A SWARM -s ${sources.toSorted().join(',')} -j ACCEPT`] : [];
      const rules = [
        ':SWARM -',
        ...accept,
        '-A SWARM -j DROP',
        ...jumps.map((match) => `-I INPUT -p ${match} -j SWARM`),
      ];
      return `printf '%s\\n' ${['*filter', ...rules, 'COMMIT'].map(quoteShellWord).join(' ')} >${file}`;
    };
    const isIpv6 = (address: string): boolean => address.includes(':');
    // The old jumps are listed first, because iptables-legacy-restore holds the lock while it reads its input.
    const script = [
      'load() { old=$($1 -w -S INPUT | sed -n "/ -j SWARM$/s/^-A/-D/p"); { head -n 1 $2; echo "$old"; tail -n +2 $2; } | $1-restore -w --noflush; }',
      'load iptables /etc/swarm.rules && if [ -e /proc/net/if_inet6 ]; then load ip6tables /etc/swarm6.rules; fi',
    ];
    const dropIns = '/etc/systemd/system/docker.service.d';
    return [
      write(
        '/etc/swarm.rules',
        from.filter((address) => !isIpv6(address)),
      ),
      write('/etc/swarm6.rules', from.filter(isIpv6)),
      `printf '%s\\n' ${script.map(quoteShellWord).join(' ')} >/etc/swarm-rules.sh`,
      `mkdir -p ${dropIns}`,
      `printf '[Service]\\nExecStartPre=-/bin/sh /etc/swarm-rules.sh\\n' >${dropIns}/swarm-rules.conf`,
      'systemctl daemon-reload',
      'if command -v iptables-restore >/dev/null; then sh /etc/swarm-rules.sh; fi',
    ].join(' && ');
  },
  /**
   * Restores the VXLAN forwarding (FDB) entry for an overlay address, as Docker would create it.
   *
   * @param via the address of the server that hosts the overlay address
   */
  restoreFdbEntry: (namespace: string, address: string, via: string) =>
    `nsenter --net=/var/run/docker/netns/${namespace} bridge fdb replace ${macOf(address)} dev vxlan0 dst ${via} self permanent`,
  /** Restores the neighbor entry, for an address whose MAC is also unknown. */
  restoreNeighbour: (namespace: string, address: string) =>
    `nsenter --net=/var/run/docker/netns/${namespace} ip neigh replace ${address} lladdr ${macOf(address)} dev vxlan0 nud permanent protocol ${REPAIRED_ENTRY_PROTOCOL}`,
  /** Deletes the entries that `restoreNeighbour` and `restoreFdbEntry` wrote. */
  removeEntry: (namespace: string, address: string) =>
    inNamespace(namespace, `sh -c 'bridge fdb del ${macOf(address)} dev vxlan0; ip neigh del ${address} dev vxlan0'`),
  /** Lasts until the next reboot. */
  allowEsp: (from: readonly string[]) => `iptables -I INPUT -s ${from.join(',')} -p esp -j ACCEPT`,
  /** @param rule as `iptables-save` prints it after the chain's name */
  deleteUserRule: (rule: string) => `iptables -D DOCKER-USER ${rule}`,
  /** @param namespace one of Docker's network namespaces. If omitted, the host. */
  enableForwarding: (namespace?: string) =>
    line(namespace && inNamespace(namespace, '').trim(), 'sysctl -w net.ipv4.ip_forward=1'),
  /** Lasts until the next reboot. */
  resizeConntrack: (entries: number) => `sysctl -w net.netfilter.nf_conntrack_max=${entries}`,
  /** Applies to every interface, until the next reboot. */
  loosenReversePathFilter: () => 'sysctl -w net.ipv4.conf.all.rp_filter=2',
  /** On a manager. Docker removes the network in the background, and rejects a second ingress network meanwhile. */
  recreateIngress: (name: string, subnet: string) =>
    `echo y | docker network rm ${name} && sleep 10 && docker network create --driver overlay --ingress --subnet ${subnet} ${name}`,
  loadModule: (module: string) => `modprobe ${module}`,
  /** Comments out the lines of a file in `/etc/modprobe.d` that disable IPVS. */
  unblockIpvs: (file: string) => `sed -Ei 's/^(install|blacklist) +ip_vs/# &/' ${file}`,
  /** @param mark the firewall mark of the IPVS service */
  removeBackend: (namespace: string, mark: number, address: string) =>
    inNamespace(namespace, `ipvsadm -d -f ${mark} -r ${address}:0`),
  /** @param exists whether the backend is listed with weight 0 */
  addBackend: (namespace: string, mark: number, address: string, exists = false) =>
    inNamespace(namespace, `ipvsadm ${exists ? '-e' : '-a'} -f ${mark} -r ${address}:0 -m -w 1`),
  /** Declaring a table first keeps `delete` from failing at boot, when the table does not exist yet. */
  flushOwnTablesOnly: (file: string, tables: readonly string[]) =>
    `sed -Ei 's/^\\s*flush ruleset\\s*(;|#|$)/${tables.map((table) => `table ${table}; delete table ${table}`).join('; ')}\\1/' ${file}`,
  keepRulesOnStop: () =>
    "mkdir -p /etc/systemd/system/nftables.service.d && printf '[Service]\\nExecStop=\\n' >/etc/systemd/system/nftables.service.d/keep-rules.conf && systemctl daemon-reload",
  allowDocker: (user: string) => `sudo usermod -aG docker ${user}`,
} as const;

/** The option must be set to false: if the line is only removed, a reloaded engine retains the old value. */
export const DISABLE_LIVE_RESTORE = `set "live-restore": false in /etc/docker/daemon.json, then run on that server: ${ON_SERVER.reloadEngine()}`;

/** Commands for the Docker engine and the tools on the controller's host. */
export const ON_CONTROLLER_HOST = {
  pull: (image: string) => `docker pull ${image}`,
  load: () => 'docker load -i FILE',
  stop: (container: string) => `docker stop ${container}`,
  showLog: (container: string) => `docker logs ${container}`,
  /** `cgroup2fs` is version 2. */
  showCgroup: () => 'stat -fc %T /sys/fs/cgroup',
  /** Docker Desktop's engine runs on a separate kernel. */
  showLimitsOfEngine: () => 'docker run --rm alpine sysctl fs.inotify',
  /** Avoids sysctl, which Debian installs in /usr/sbin, outside the PATH of ordinary users. */
  showLimits: () => 'grep -r . /proc/sys/fs/inotify',
  setLimits: (instances: number, watches: number) =>
    `sudo sysctl fs.inotify.max_user_instances=${instances} fs.inotify.max_user_watches=${watches}`,
  showFreeSpace: (path: string) => `df -h ${quoteShellWord(path)}`,
  /** @param file defaults to the user's own known_hosts */
  forgetGitHostKey: (host: string, file?: string) => line('ssh-keygen', option('-R', host), option('-f', file)),
  /** Creates an SSH key without a passphrase, in the default location. */
  generateSshKey: () => "ssh-keygen -t ed25519 -N '' -f ~/.ssh/id_ed25519",
  loadModule: (module: string) => `sudo modprobe ${module}`,
  persistModule: (module: string) => `echo ${module} | sudo tee /etc/modules-load.d/skep-${module}.conf`,
  listNodes: (context: string) => `docker --context ${context} node ls`,
  /** Instances of `skep cloudformation` are containers. */
  listNodesOf: (container: string) => `docker exec ${container} docker node ls`,
  showBoot: (container: string) => `docker exec ${container} cat /var/log/cloud-init-output.log`,
  tailBootLog: () => 'docker exec ID tail /var/log/cloud-init-output.log',
  inContainer: (container: string, command: string) => `docker exec ${container} ${command}`,
  /** @param ssh the full SSH login command */
  asRootBySsh: (ssh: string, command: string) => `${ssh} sudo ${command}`,
  /** @param ssh the full SSH login command */
  checkEngine: (ssh: string) => `${ssh} docker version`,
  /** @param repository if it is not that of the working directory. The paths are then relative to it. */
  addFiles: (paths: readonly string[], repository?: string) =>
    line('git', repository && `-C ${quoteShellWord(repository)}`, 'add --', ...paths.map(quoteShellWord)),
  untrack: (path: string) => `git rm --cached -- ${quoteShellWord(path)}`,
  /** @param commits newest first */
  revertCommits: (commits: readonly string[]) => `git revert ${commits.map((commit) => commit.slice(0, 12)).join(' ')}`,
  pullCommits: () => 'git pull',
  /** For a detached HEAD, where `git pull` does not work. */
  checkOut: (commit: string) => `git checkout ${commit.slice(0, 10)}`,
  /** Commits the checked-out tree on top of a newer commit. */
  commitRevert: (newer: string) => `git reset --soft ${newer.slice(0, 10)} && git commit -m back`,
} as const;

/**
 * A deletion names its stack by ARN, and the region in that ARN, because the operator's default region or account may have
 * a cluster with the same name.
 */
const regionOption = (arn: string): string => `--region ${arn.split(':')[3]}`;

/** AWS CLI commands. */
export const AWS_CLI = {
  /** @param skipped a resource to skip because it cannot be rolled back */
  continueRollback: (stack: string, skipped?: string) =>
    line(
      `aws cloudformation continue-update-rollback --stack-name ${stack}`,
      skipped && `--resources-to-skip ${skipped}`,
    ),
  rollBackStack: (stack: string) => `aws cloudformation rollback-stack --stack-name ${stack}`,
  /** @param retained a resource to retain because it cannot be deleted */
  deleteStack: (arn: string, retained?: string) =>
    line(
      `aws cloudformation delete-stack --stack-name ${arn}`,
      retained && `--retain-resources ${retained}`,
      regionOption(arn),
    ),
  /** Also terminates the group's instances. */
  deleteGroup: (group: string, stackArn: string) =>
    `aws autoscaling delete-auto-scaling-group --force-delete --auto-scaling-group-name ${group} ${regionOption(stackArn)}`,
  resumeProcesses: (group: string, processes: readonly string[]) =>
    `aws autoscaling resume-processes --auto-scaling-group-name ${group} --scaling-processes ${processes.join(' ')}`,
  unprotectStack: (arn: string) =>
    `aws cloudformation update-termination-protection --no-enable-termination-protection --stack-name ${arn} ${regionOption(arn)}`,
  updateAccountStack: () =>
    'aws cloudformation deploy --stack-name skep-account --template-file manifests/cloudformation/account.yaml --capabilities CAPABILITY_NAMED_IAM',
  /** Any other call, with the value of each option. An object is written as JSON. */
  call: (service: string, action: string, options: Readonly<Record<string, AwsCliValue | readonly AwsCliValue[]>>) =>
    [
      'aws',
      service,
      ...action.split(' '),
      ...Object.entries(options).flatMap(([name, value]) => [`--${name}`, value].flat()),
    ]
      .map((word) => quoteShellWord(typeof word === 'object' ? JSON.stringify(word) : String(word)))
      .join(' '),
  exitStandby: (group: string, instance: string) =>
    `aws autoscaling exit-standby --auto-scaling-group-name ${group} --instance-ids ${instance}`,
  startInstance: (instance: string) => `aws ec2 start-instances --instance-ids ${instance}`,
  stopInstance: (instance: string) => `aws ec2 stop-instances --instance-ids ${instance}`,
  /** skep drains the node while the lifecycle hook holds it, and Auto Scaling launches another. */
  replaceInstance: (instance: string) =>
    `aws autoscaling terminate-instance-in-auto-scaling-group --instance-id ${instance} --no-should-decrement-desired-capacity`,
  setLaunchTemplate: (group: string, version: string) =>
    `aws autoscaling update-auto-scaling-group --auto-scaling-group-name ${group} --launch-template LaunchTemplateName=${group},Version=${version}`,
  setBoundary: (role: string, boundary: string) =>
    `aws iam put-role-permissions-boundary --role-name ${role} --permissions-boundary ${boundary}`,
} as const;

/** The author of the pause that `skep unmanage` stores in the record, under the name that earlier versions compare. */
export const UNMANAGE_AUTHOR = 'skep release';

/** Replaces `UNNAMED_CLUSTER` in the commands that a text suggests. */
export const withName = (text: string, cluster: string): string => text.replace(/(skep \w+) NAME\b/g, `$1 ${cluster}`);

/** Rewrites commands to run directly on a manager, for swarms that skep does not manage. */
export const onManager = (text: string): string => text.replaceAll(/skep docker \S+ -- /g, 'docker ');

/** Tells the user to join a server that already runs containers. skep itself claims only unused servers. */
export const manualJoinHint = (server: string, cluster: string): string =>
  `join ${server} to the swarm manually. To get the join command, run: ${REMEDIATION_COMMANDS.showJoinCommand(cluster)}`;
