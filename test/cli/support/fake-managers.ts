import { text } from 'node:stream/consumers';
import { gzipSync } from 'node:zlib';
import { type ScriptName, scriptText } from '../../../src/install/managers/server-scripts.ts';
import type { ServerFacts } from '../../../src/install/managers/survey.ts';
import { sha256 } from '../../../src/model/hash.ts';
import type { CopyReport } from '../../../src/model/installed/copy-report.ts';
import { type FileSet, headOf, layerDigest, type PublishRequest } from '../../../src/model/installed/file-set.ts';
import type { SshRoute } from '../../../src/model/installed/routes.ts';
import type { ControllerFile } from '../../../src/model/status/fleet-status.ts';
import type { StatusFile } from '../../../src/model/status/status.ts';
import type { Servers } from '../../../src/providers/servers.ts';
import { encodeFile } from '../../../src/spec-files/delivery/cluster-files.ts';
import { createCliHarness } from './cli-context.ts';
import { aController, aStatus, put } from './status-builder.ts';

export const MANAGERS = ['m1', 'm2', 'm3'];

export const specOf = (name: string, more = ''): string => `apiVersion: skep/v1alpha1
kind: ClusterSpec
metadata: {name: ${name}}
spec:
  provider: hosts
  managers: {count: 3}
  hosts:
    machines:
${MANAGERS.map((machine) => `      - {name: ${machine}, ssh: ${machine}.${name}.example.com, pool: managers}\n`).join('')}${more}`;

export const RUNS_ON = '  controller: {runsOn: Managers}\n';

export const aRoute = (name: string, over: Partial<SshRoute> = {}): SshRoute => ({
  name,
  ssh: `${name}.prod.example.com`,
  address: `10.0.0.${name.slice(1)}`,
  port: 22,
  user: 'root',
  hostKeys: [],
  ...over,
});

export const aServer = (name: string, over: Partial<ServerFacts> = {}): ServerFacts => ({
  name,
  route: aRoute(name),
  role: 'manager',
  swarmManagers: ['node-m1'],
  target: 'linux-x64',
  processor: 'x86_64',
  libc: 'glibc 2.36',
  hasSystemd: true,
  hasRoot: true,
  missingPrograms: [],
  freeBytes: 2 ** 33,
  dockerClient: 28,
  socketGroup: 'docker',
  recordOwner: 'owner',
  copy: {
    config: null,
    publicKey: 'ssh-ed25519 AAAA',
    current: '0.1.0-aaaaaaaaaaaa',
    isUnverified: false,
    releases: [],
  },
  ...over,
});

interface FakeManagers {
  leader: string | null;
  term: number;
  /** The role of the copies that do not lead. */
  othersRole: CopyReport['role'];
  /** Exceptions from `othersRole`. */
  roles?: Readonly<Record<string, CopyReport['role']>>;
  down: readonly string[];
  /** The managers whose copies are in the shared state. */
  registered: readonly string[];
  /** These servers have no copy. */
  bare: readonly string[];
  /** Of every copy. */
  version: string;
  /** These servers are reachable only once they have been added, with the destination in `added`. */
  unlisted: readonly string[];
  readonly added: Map<string, string>;
  writer: string | null;
  /** If false, the status is still the one that the previous leader wrote. */
  isReconciling: boolean;
  /** The digest of the pushed layer that the swarm names, if no manager has that layer. */
  lostDigest: string | null;
  /** If set, no copy can write, so their files are a minute old and only their sockets respond. */
  diskProblem?: string;
  /** Replaces fields of the heartbeat. */
  heartbeat?: Partial<ControllerFile>;
  /** Added to the managers' clocks. */
  skewMs: number;
  status: StatusFile;
  /** How often the leader has sent the status. */
  statusDownloads: number;
  /** How often a manager has sent the file set. */
  fileSetDownloads: number;
  /** If false, the servers send their status files uncompressed. */
  hasGzip: boolean;
  fileSet: FileSet | null;
  /** The exit code of a forwarded command. */
  exitCode: number | null;
  /** The services that the leader finds in the backup repository. Null if it cannot read the repository. */
  backedUp: readonly string[] | null;
  /** `MACHINE SCRIPT` for each script that changes a server. */
  readonly calls: string[];
  readonly sessions: { readonly machine: string; readonly script: string }[];
  onScript: (machine: string, name: ScriptName, script: string) => string;
}

const CHANGING: readonly ScriptName[] = [
  'upgrade',
  'hand-over',
  'roll-back',
  'authorize',
  'read-lease',
  'remove-lease',
  'stop',
  'export',
  'remove',
];

/** A laptop whose cluster `prod` has skep on three managers. Only the SSH connections are replaced. */
export async function createInstalledHarness(more = '') {
  const managers: FakeManagers = {
    ...{ leader: 'm2', term: 3, othersRole: 'standby', down: [], skewMs: 0, status: aStatus('prod'), fileSet: null },
    ...{
      registered: MANAGERS,
      bare: [],
      version: '0.1.0',
      unlisted: [],
      added: new Map(),
      exitCode: 0,
      statusDownloads: 0,
      fileSetDownloads: 0,
      hasGzip: true,
      backedUp: [],
      calls: [],
      sessions: [],
      onScript: () => '',
      writer: null,
      isReconciling: true,
      lostDigest: null,
    },
  };

  function report(machine: string, script: string): string {
    const { leader, term, othersRole, status, skewMs, version } = managers;
    const now = harness.clock.now() + skewMs;
    if (managers.bare.includes(machine)) return `now=${Math.floor(now / 1_000)}`;
    const copies = managers.registered.map((name) => ({ machine: name, version }));
    const role = machine === leader ? 'leader' : (managers.roles?.[machine] ?? othersRole);
    const copy = { cluster: 'prod', machine, version, role, leader, term, uptimeMs: 1, files: null };
    const controller = { ...status.status.controller, term: managers.isReconciling ? term : term - 1 };
    const files = {
      '_copy.json': { ...copy, copies, writer: managers.writer, problem: null, at: now },
      '_controller.json': aController({ beatAt: new Date(now).toISOString(), term, ...managers.heartbeat }),
      'prod.json': { ...status, status: { ...status.status, controller } },
    };
    const { diskProblem } = managers;
    const frozen = diskProblem && {
      '_copy.json': { ...files['_copy.json'], at: now - 60_000 },
      '_controller.json': aController({ beatAt: new Date(now - 60_000).toISOString() }),
      response: { value: { ...files['_copy.json'], diskProblem } },
    };
    const isUnchanged = script.includes(sha256(JSON.stringify(files['prod.json'])));
    if (!isUnchanged && machine === leader) managers.statusDownloads++;
    const lines = Object.entries({ ...files, ...frozen }).map(([name, value]) => {
      if (name === 'prod.json' && isUnchanged) return 'unchanged=yes';
      const json = JSON.stringify(value);
      const isCompressed = managers.hasGzip && name !== 'response';
      return isCompressed ? `${name}.gz=${encodeFile(gzipSync(json))}` : `${name}=${encodeFile(json)}`;
    });
    return [`now=${Math.floor(now / 1_000)}`, 'installed=yes', 'active=yes', ...lines].join('\n');
  }

  function publish({ files, commit, by, base }: PublishRequest): string {
    if (managers.lostDigest !== null && base !== undefined && base !== managers.lostDigest)
      return JSON.stringify({ kind: 'conflict', current: { by: 'bob', digest: managers.lostDigest } });
    managers.lostDigest = null;
    const pushed = { files, commit, by, at: harness.clock.now(), digest: layerDigest(files) };
    managers.fileSet = { sequence: (managers.fileSet?.sequence ?? 0) + 1, git: null, pushed };
    return JSON.stringify({ kind: 'published', head: headOf(managers.fileSet) });
  }

  const servers: Servers = {
    add: ({ name, ssh }) => void managers.added.set(name, ssh),
    async run(machine, { script, input }) {
      if (managers.unlisted.includes(machine) && !managers.added.has(machine))
        throw new Error('the server has no entry');
      if (managers.down.includes(machine)) throw new Error('no route to host');
      if (script.endsWith(scriptText('report'))) return report(machine, script);
      if (script.startsWith('if [ -h')) {
        managers.fileSetDownloads++;
        return JSON.stringify(managers.fileSet);
      }
      if (script.includes('installed publish') && input) return publish(JSON.parse(await text(input)));
      if (script.includes('installed submit') && input) {
        managers.calls.push(`${machine} submit ${JSON.parse(await text(input)).id}`);
        return '';
      }
      const name = CHANGING.find((each) => script.endsWith(scriptText(each)));
      if (name === undefined) throw new Error(`unexpected script: ${script.slice(0, 200)}`);
      managers.calls.push(`${machine} ${name}`);
      return managers.onScript(machine, name, script);
    },
    async attach(machine, { script, output }) {
      if (script.replaceAll("'", '').includes(' backups prod --output=json ')) {
        if (managers.backedUp)
          output?.stdout(JSON.stringify({ items: managers.backedUp.map((service) => ({ service })) }));
        else output?.stderr('wrong password');
        return managers.backedUp ? 0 : 1;
      }
      managers.sessions.push({ machine, script });
      return managers.exitCode;
    },
    connect: () => Promise.reject(new Error('unexpected connection')),
    prepareEngine: () => {},
    close: async () => {},
  };
  const harness = await createCliHarness({ servers: async () => servers });
  await put(harness.dir, 'clusters/prod.yaml', specOf('prod', RUNS_ON + more));
  return { ...harness, managers, servers, output: () => harness.stdout.text() + harness.stderr.text() };
}
