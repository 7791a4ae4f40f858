import type { StackFile } from './stack-file.ts';

/** What a swarm does otherwise than the files say, and what docker remarks when all went well. For people. Pure. */

/** `docker stack` reads these options of a service and does nothing about them. */
const IGNORED = new Set([
  'build',
  'cgroup_parent',
  'cgroupns_mode',
  'container_name',
  'devices',
  'domainname',
  'expose',
  'external_links',
  'ipc',
  'links',
  'mac_address',
  'network_mode',
  'pid',
  'privileged',
  'restart',
  'security_opt',
  'shm_size',
  'userns_mode',
]);

/** One sentence for all options that a swarm ignores. */
export function ignoredIn({ services }: StackFile): readonly string[] {
  const users = new Map<string, string[]>();
  for (const [name, service] of Object.entries(services))
    for (const option of Object.keys(service).filter((key) => IGNORED.has(key)))
      users.set(option, [...(users.get(option) ?? []), name]);
  if (users.size === 0) return [];
  const all = [...users].sort().map(([option, names]) => `${option} of ${names.sort().join(', ')}`);
  return [`a swarm ignores these options: ${all.join('; ')}`];
}

/** Images whose digest docker did not find are told from the services. */
const NO_DIGEST =
  /image \S+ could not be accessed on a registry to record\s+its digest\.[\s\S]*?versions of the image\./g;
/** Told by `ignoredIn`, with the services. */
const UNSUPPORTED = /^Ignoring (unsupported|deprecated) options:.*$/gm;
const ADDRESS = /^ignoring IP-address \((.+):(\d+):\d+\/\w+\)/;

/** What a docker client printed that succeeded. */
export function remarksIn(stderr: string, { services }: StackFile): readonly string[] {
  const lines = stderr
    .replace(NO_DIGEST, '')
    .replace(UNSUPPORTED, (line) =>
      (line
        .split(': ')[1]
        ?.split(', ')
        .every((option) => IGNORED.has(option)) ?? true)
        ? ''
        : line,
    )
    .split('\n')
    .map((line) => messageIn(line.trim()))
    .filter((line) => line !== '' && !IGNORED.has(line.split(': ')[0] ?? ''));
  return [...new Set(lines.map(described))];

  function described(line: string): string {
    const [, address, port] = ADDRESS.exec(line) ?? [];
    if (port === undefined) return line;
    const users = Object.entries(services).filter(([, { ports = [] }]) =>
      ports.some((one) => one.published === Number(port)),
    );
    const who = users.map(([name]) => `${name} `).join('');
    return `${who}publishes port ${port} on all addresses of the nodes, and not only on ${address}: a swarm cannot do that`;
  }
}

/** The client logs some remarks as `time="…" level=warning msg="…"`. */
function messageIn(line: string): string {
  const quoted = /^time=.* msg=("(?:\\.|[^\\"])*")/.exec(line)?.[1];
  return quoted === undefined ? line : (JSON.parse(quoted) as string);
}
