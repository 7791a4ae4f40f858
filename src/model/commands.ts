import type { SshSettings } from './cluster-spec/ssh-schema.ts';
import type { ProviderKind } from './ids.ts';
import { TRAITS } from './provider-traits.ts';
import { LABEL } from './swarm/labels.ts';

/**
 * Every command that skep tells people to type. Tests refuse such a command anywhere else in the sources, and hold each
 * one against the options that there are.
 *
 * NAME stands for the cluster in code that does not know it: `withName` puts it in. FILE and other words in capitals are
 * for the operator to replace.
 */

/** A word as a shell takes it: a path may have spaces. */
const typed = (word: string): string =>
  /^[\w@%+=:,./…-]+$/.test(word) ? word : `'${word.replaceAll("'", String.raw`'\''`)}'`;

const line = (...words: readonly (string | false | undefined)[]): string =>
  words.filter((word) => word !== false && word !== undefined && word !== '').join(' ');

export interface RecoverOptions {
  /** Servers that are off for good. */
  readonly lost?: readonly string[];
  readonly survivor?: string | undefined;
  /** A backup, and the file with its key. */
  readonly from?: string | undefined;
  readonly keyFile?: string | undefined;
  readonly unlockKeyFile?: string | undefined;
  readonly startOver?: boolean | undefined;
}

const option = (name: string, value: string | null | undefined): string =>
  value == null ? '' : `${name} ${typed(value)}`;

/** Commands of skep, typed where skep runs. */
export const SKEP = {
  abort: (cluster: string) => `skep abort ${cluster}`,
  /** @param server as people type it after `ssh` */
  adopt: (server: string, cluster: string, { user, identityFile, config, jump }: Partial<SshSettings> = {}) =>
    line(
      `skep adopt ${user && !server.includes('@') ? `${user}@${server}` : server}`,
      option('-i', identityFile),
      option('-F', config),
      ...[jump ?? []].flat().map((bastion) => option('-J', bastion)),
      `--name ${cluster}`,
    ),
  /** Shows the swarm of a server as a document, and changes nothing. */
  adoptShow: (server: string) => `skep adopt ${server} --show`,
  backUp: (cluster: string, service: string) => `skep backup ${cluster} ${service}`,
  /** Without a service: all services that await a restore. */
  restore: (cluster: string, service?: string) => `skep restore ${cluster}${service ? ` ${service}` : ''}`,
  restoreLostNode: (cluster: string, node: string) => `skep restore ${cluster} --lost-node ${node}`,
  startEmpty: (cluster: string, service: string) => `skep restore ${cluster} ${service} --empty`,
  listBackups: (cluster: string, service?: string) => line('skep backups', cluster, service),
  listReplaced: (cluster: string, id?: string) => line('skep replaced', cluster, id),
  removeReplaced: (cluster: string, id: string) => `skep replaced ${cluster} ${id} --remove`,
  undoRestore: (cluster: string, service: string) => `skep restore ${cluster} ${service} --undo`,
  /** @param change the change of a held step; without it the deletion of the cluster is confirmed */
  confirm: (cluster: string, change?: string) => line('skep confirm', cluster, option('--change', change)),
  connect: (cluster: string) => `skep connect ${cluster}`,
  /** @param from the file whose document is copied */
  create: (cluster: string, from: string) => `skep create ${cluster} --from ${typed(from)}`,
  /** @param command of Docker, for any manager that answers */
  docker: (cluster: string, command: string) => `skep docker ${cluster} -- ${command}`,
  doctor: (file?: string) => line('skep doctor', file),
  events: (cluster: string) => `skep events ${cluster}`,
  /** @param on the node whose task it is; without it any task that runs */
  exec: (cluster: string, task: string, command: string, on?: string) =>
    line(`skep exec ${cluster} ${task}`, option('--node', on), `-- ${command}`),
  explain: (cluster: string) => `skep explain ${cluster}`,
  /** @param ports as `skep forward` takes them: `5432`, or `15432:5432` */
  forward: (cluster: string, task: string, ports: string) => `skep forward ${cluster} ${task} ${ports}`,
  logs: (cluster: string, task: string, on?: string) =>
    line(`skep logs ${cluster} ${task} --tail 100`, option('--node', on)),
  /** @param node where the service is to run, with its data */
  move: (cluster: string, service: string, node: string) => `skep move ${cluster} ${service} ${node}`,
  pause: (cluster: string) => `skep pause ${cluster}`,
  plan: () => 'skep plan',
  /** @param server left out: all that need it */
  reboot: (cluster: string, server?: string) => line('skep reboot', cluster, server),
  recover: (cluster: string, options: RecoverOptions = {}) =>
    line(
      `skep recover ${cluster}`,
      option('--survivor', options.survivor),
      option('--from', options.from),
      option('--key-file', options.keyFile),
      option('--unlock-key-file', options.unlockKeyFile),
      options.startOver && '--start-over',
      options.lost && option('--lost', options.lost.join(',')),
    ),
  release: (cluster?: string) => line('skep release', cluster),
  resume: (cluster: string) => `skep resume ${cluster}`,
  retry: (cluster: string) => `skep retry ${cluster}`,
  rm: (cluster: string) => `skep rm ${cluster}`,
  rolloutNow: (cluster: string) => `skep rollout ${cluster} --now`,
  run: () => 'skep run',
  /** Makes a cluster to try skep on, where no other is declared. */
  runDemo: () => 'skep run --demo',
  /** Does what is due, and ends. */
  runOnce: () => 'skep run --once',
  runAs: (owner?: string) => line('skep run --owner', owner && typed(owner)),
  runWithWeb: () => 'skep run --web HOST:PORT',
  /** @param size a number of nodes, or a range such as `2..10` */
  scale: (cluster: string, pool: string, size: number | string, forTime?: string) =>
    line(`skep scale ${cluster} ${pool}=${size}`, option('--for', forTime)),
  status: (cluster?: string) => line('skep status', cluster),
  trust: (cluster: string, server: string) => `skep trust ${cluster} ${server}`,
  update: (cluster: string, path: string, value: number | string | boolean) =>
    `skep update ${cluster} --set ${path}=${value}`,
  upSimulated: () => 'skep up demo --provider simulated',
  validate: (path: string) => `skep validate ${typed(path)}`,
  waitUntilReady: (cluster: string) => `skep wait ${cluster} --for=Ready`,
  removeStack: (stack: string) => `skep cloudformation down ${stack}`,
  /** @param resources what cannot be removed */
  letGo: (stack: string, resources: readonly string[]) =>
    `skep cloudformation down ${stack} --retain-resources ${resources.join(' ')}`,
  serveStacks: () => 'skep cloudformation serve',
} as const;

const inSwarm = (command: string): string => SKEP.docker('NAME', command);

/**
 * The Docker commands that end a hold, a drift or the cause of a notice. People paste them on the machine where skep
 * runs, and no manager answers `docker` there. The list is complete: a test pastes each command into a shell beside a
 * real cluster.
 */
export const CURES = {
  activate: (node: string) => inSwarm(`node update --availability active ${node}`),
  takeHoldOff: (node: string) => inSwarm(`node update --label-rm skep.hold ${node}`),
  promote: (node: string) => inSwarm(`node promote ${node}`),
  demote: (node: string) => inSwarm(`node demote ${node}`),
  removeMember: (node: string) => inSwarm(`node rm --force ${node}`),
  rollBack: (service: string) => inSwarm(`service rollback ${service}`),
  /** Releases all data on the node's disk. */
  letNodesDataGo: (node: string) => inSwarm(`node update --label-add ${LABEL.data}=discard ${node}`),
  letServicesDataGo: (service: string) => inSwarm(`service update --label-add ${LABEL.data}=discard ${service}`),
  /** Docker restarts no task that already runs on a node that meets the new constraint. */
  bindToNode: (service: string, node: string) =>
    inSwarm(`service update --constraint-add node.hostname==${node} ${service}`),
  stopInDrain: (service: string) => inSwarm(`service update --label-add skep.drain=force ${service}`),
  /** Ends the wait of a drain for this service. */
  skipInDrain: (service: string) => inSwarm(`service update --label-add skep.drain=skip ${service}`),
  /** Restarts its tasks. LARGER is another network of the swarm. */
  leaveNetwork: (service: string, network: string) =>
    inSwarm(`service update --network-add LARGER --network-rm ${network} ${service}`),
  startAnew: (service: string) => inSwarm(`service update --force ${service}`),
  rotateRoot: () => inSwarm('swarm ca --rotate'),
  /** Prints the command that brings a server into the swarm. */
  showJoinCommand: () => inSwarm('swarm join-token worker'),
  showUnlockKey: () => inSwarm('swarm unlock-key'),
  endAutolock: () => inSwarm('swarm update --autolock=false'),
  /** Removes a volume of the host's engine. */
  removeDisk: (volume: string) => `docker volume rm ${volume}`,
  unpause: (machine: string) => `docker unpause ${machine}`,
  /** Restarts a node that is a container. */
  restartNode: (machine: string) => `docker restart ${machine}`,
  /** A command for the engine of one machine. Only on `local` can it be given from the host. */
  unlock: (machine: string, provider: ProviderKind) => TRAITS[provider].onMachine(machine, 'swarm unlock'),
  leave: (machine: string, provider: ProviderKind) => TRAITS[provider].onMachine(machine, 'swarm leave --force'),
} as const;

/** Docker makes the MAC of an address in an overlay network from it (moby, libnetwork/netutils). */
const macOf = (address: string): string =>
  ['02:42', ...address.split('.').map((part) => Number(part).toString(16).padStart(2, '0'))].join(':');

/** Commands that people type on a server of their own, beside its engine. */
export const ON_SERVER = {
  /** @param location a volume or a directory on the node */
  listFiles: (location: string, directory: string, image: string) =>
    `docker run --rm -v ${typed(`${location}:/old:ro`)} --entrypoint ls ${typed(image)} -lA ${typed(`/old/${directory}`)}`,
  beginSwarm: () => 'docker swarm init',
  /** For a node whose swarm is gone: without force Docker lets no manager go. */
  forceLeaveSwarm: () => 'docker swarm leave --force',
  /** Gives up the swarm on the disk of an engine that is locked or broken. */
  setSwarmAside: () =>
    'at=$(docker info -f {{.DockerRootDir}}); systemctl stop docker.socket docker; mv $at/swarm $at/swarm.$(date +%s); systemctl start docker',
  demote: (node: string) => `docker node demote ${node}`,
  promote: (node: string) => `docker node promote ${node}`,
  /** @param id of a node that is down: its name may be that of another one */
  removeNode: (id: string) => `docker node rm ${id}`,
  /** The swarm learns of the new name within 20 seconds. */
  rename: (name: string) => `hostnamectl set-hostname ${name}`,
  startContainers: (names: string) => `docker start ${names}`,
  removeVolume: (volume: string) => `docker volume rm ${volume}`,
  /** The record's copy, and the mark that the server is taken. */
  removeOurVolumes: () => 'docker volume ls -qf label=skep.owner | xargs -r docker volume rm',
  /** The names of the packages differ between servers, and apt refuses names that it does not know. */
  letAptUpgrade: () => "apt-mark showhold | grep -E 'docker|containerd' | xargs apt-mark unhold",
  /** Upgrades by the system itself leave these packages alone. */
  keepFromUpgrades: (packages: string) => `apt-mark hold ${packages}`,
  /** The last file of apt wins. */
  keepFromRestarting: (system: 'apt' | 'dnf') =>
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
  setClock: () => 'timedatectl set-ntp true',
  /** Until the next restart, for these addresses alone: whoever reaches the port of VXLAN is in the networks. */
  openPort: (port: number, protocol: 'tcp' | 'udp', from: readonly string[]) =>
    `iptables -I INPUT -s ${from.join(',')} -p ${protocol} --dport ${port} -j ACCEPT`,
  /**
   * Tells Docker's table where an address of an overlay network is, as Docker itself does it.
   *
   * @param via the address of the server that has it
   */
  restoreWay: (namespace: string, address: string, via: string) =>
    `nsenter --net=/var/run/docker/netns/${namespace} bridge fdb replace ${macOf(address)} dev vxlan0 dst ${via} self permanent`,
  /** The same for an address whose MAC is not known either. */
  restoreNeighbour: (namespace: string, address: string) =>
    `nsenter --net=/var/run/docker/netns/${namespace} ip neigh replace ${address} lladdr ${macOf(address)} dev vxlan0 nud permanent`,
  allowDocker: (user: string) => `sudo usermod -aG docker ${user}`,
} as const;

/** When the line is only taken out, an engine that is told to reload keeps the value that it had. */
export const END_LIVE_RESTORE = `write "live-restore": false into /etc/docker/daemon.json, then run there: ${ON_SERVER.reloadEngine()}`;

/** Commands for the Docker engine and the tools of the machine where skep runs. */
export const HERE = {
  pull: (image: string) => `docker pull ${image}`,
  load: () => 'docker load -i FILE',
  stop: (container: string) => `docker stop ${container}`,
  showLog: (container: string) => `docker logs ${container}`,
  /** `cgroup2fs` is version 2. */
  showCgroup: () => 'stat -fc %T /sys/fs/cgroup',
  /** Docker Desktop's engine runs under a kernel of its own. */
  showLimitsOfEngine: () => 'docker run --rm alpine sysctl fs.inotify',
  /** Not sysctl: Debian has it in /usr/sbin, which is not on the PATH of ordinary users. */
  showLimits: () => 'grep -r . /proc/sys/fs/inotify',
  setLimits: (instances: number, watches: number) =>
    `sudo sysctl fs.inotify.max_user_instances=${instances} fs.inotify.max_user_watches=${watches}`,
  showRoom: (path: string) => `df -h ${typed(path)}`,
  /** A key for ssh that works without a question, where ssh looks for it by itself. */
  makeKey: () => "ssh-keygen -t ed25519 -N '' -f ~/.ssh/id_ed25519",
  loadModule: (module: string) => `sudo modprobe ${module}`,
  keepModule: (module: string) => `echo ${module} | sudo tee /etc/modules-load.d/skep-${module}.conf`,
  listNodes: (context: string) => `docker --context ${context} node ls`,
  /** Instances of `skep cloudformation` are containers. */
  listNodesOf: (container: string) => `docker exec ${container} docker node ls`,
  showBoot: (container: string) => `docker exec ${container} cat /var/log/cloud-init-output.log`,
  showEndOfBoot: () => 'docker exec ID tail /var/log/cloud-init-output.log',
  inContainer: (container: string, command: string) => `docker exec ${container} ${command}`,
  /** @param ssh the whole command that logs in */
  asRootBySsh: (ssh: string, command: string) => `${ssh} sudo ${command}`,
  /** @param ssh the whole command that logs in */
  askEngine: (ssh: string) => `${ssh} docker version`,
  untrack: (path: string) => `git rm --cached -- ${typed(path)}`,
  pullCommits: () => 'git pull',
  /** Where the checkout is on no branch, nothing can be pulled. */
  checkOut: (commit: string) => `git checkout ${commit.slice(0, 10)}`,
  /** Makes what is checked out the next commit after a newer one. */
  commitWayBack: (newer: string) => `git reset --soft ${newer.slice(0, 10)} && git commit -m back`,
} as const;

/** Commands of AWS's own program. */
export const AWS_CLI = {
  /** @param skipped a resource that stays as it is, because it cannot be changed back */
  continueRollback: (stack: string, skipped?: string) =>
    line(
      `aws cloudformation continue-update-rollback --stack-name ${stack}`,
      skipped && `--resources-to-skip ${skipped}`,
    ),
  rollBackStack: (stack: string) => `aws cloudformation rollback-stack --stack-name ${stack}`,
  /** @param kept a resource that stays, because it cannot be deleted */
  deleteStack: (stack: string, kept?: string) =>
    line(`aws cloudformation delete-stack --stack-name ${stack}`, kept && `--retain-resources ${kept}`),
  /** Ends its machines. */
  deleteGroup: (group: string) =>
    `aws autoscaling delete-auto-scaling-group --force-delete --auto-scaling-group-name ${group}`,
  resumeLaunches: (group: string) =>
    `aws autoscaling resume-processes --auto-scaling-group-name ${group} --scaling-processes Launch`,
  setLaunchTemplate: (group: string, version: string) =>
    `aws autoscaling update-auto-scaling-group --auto-scaling-group-name ${group} --launch-template LaunchTemplateName=${group},Version=${version}`,
  setBoundary: (role: string, boundary: string) =>
    `aws iam put-role-permissions-boundary --role-name ${role} --permissions-boundary ${boundary}`,
} as const;

/** Puts the name of the cluster into a command for people. So the code that names a command need not know the cluster. */
export const withName = (text: string, cluster: string): string => text.replace(/(skep \w+) NAME\b/g, `$1 ${cluster}`);

/** For people on a manager of a swarm that skep does not keep. */
export const onManager = (text: string): string => text.replaceAll(/skep docker \S+ -- /g, 'docker ');

/** What people do with a server that runs containers of theirs: skep itself takes only unused ones. */
export const bringIn = (server: string, cluster: string): string =>
  `bring ${server} into the swarm yourself, with the command that this prints: ${withName(CURES.showJoinCommand(), cluster)}`;
