import type { StackFile } from './stack-file.ts';

/** Warnings about options that Swarm does not honor, and those that a successful Docker command prints. Pure. */

/** Service options that `docker stack` accepts but ignores. */
const IGNORED_OPTIONS = new Set([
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

/** One warning that lists all ignored options. */
export function ignoredOptionWarnings({ services }: StackFile): readonly string[] {
  const servicesByOption = new Map<string, string[]>();
  for (const [name, service] of Object.entries(services))
    for (const option of Object.keys(service).filter((key) => IGNORED_OPTIONS.has(key)))
      servicesByOption.set(option, [...(servicesByOption.get(option) ?? []), name]);
  if (servicesByOption.size === 0) return [];
  const descriptions = [...servicesByOption].sort().map(([option, names]) => `${option} of ${names.sort().join(', ')}`);
  return [`Swarm ignores these options: ${descriptions.join('; ')}`];
}

/** For a stack without `registryAuth`. A node pulls with the token stored with the service, never with its own role. */
export function ecrWarnings({ services }: StackFile): readonly string[] {
  const names = Object.keys(services).filter((name) => /^\d{12}\.dkr\.ecr\./.test(String(services[name]?.image)));
  const message = `the nodes cannot pull the image of ${names.sort().join(', ')} from ECR: set registryAuth: true for this stack`;
  return names.length === 0 ? [] : [message];
}

/** Filtered out, because missing digests are reported from the deployed services. */
const NO_DIGEST =
  /image \S+ could not be accessed on a registry to record\s+its digest\.[\s\S]*?versions of the image\./g;
/** Filtered out, because `ignoredOptionWarnings` reports these with their services. */
const UNSUPPORTED = /^Ignoring (unsupported|deprecated) options:.*$/gm;
const ADDRESS = /^ignoring IP-address \((.+):(\d+):\d+\/\w+\)/;

/** Extracts the warnings from the stderr of a successful Docker command. */
export function dockerWarningsIn(stderr: string, { services }: StackFile): readonly string[] {
  const lines = stderr
    .replace(NO_DIGEST, '')
    .replace(UNSUPPORTED, (line) =>
      (line
        .split(': ')[1]
        ?.split(', ')
        .every((option) => IGNORED_OPTIONS.has(option)) ?? true)
        ? ''
        : line,
    )
    .split('\n')
    .map((line) => messageIn(line.trim()))
    .filter((line) => line !== '' && !IGNORED_OPTIONS.has(line.split(': ')[0] ?? ''));
  return [...new Set(lines.map(describeWarning))];

  function describeWarning(line: string): string {
    const [, address, port] = ADDRESS.exec(line) ?? [];
    if (port === undefined) return line;
    const publishers = Object.entries(services).filter(([, { ports = [] }]) =>
      ports.some((mapping) => mapping.published === Number(port)),
    );
    const subject = publishers.map(([name]) => `${name} `).join('');
    return `${subject}publishes port ${port} on all addresses of the nodes, not only on ${address}: Swarm cannot bind a port to one address. To keep it private, remove the port`;
  }
}

/** The CLI logs some warnings as `time="…" level=warning msg="…"`. */
function messageIn(line: string): string {
  const quoted = /^time=.* msg=("(?:\\.|[^\\"])*")/.exec(line)?.[1];
  return quoted === undefined ? line : (JSON.parse(quoted) as string);
}
