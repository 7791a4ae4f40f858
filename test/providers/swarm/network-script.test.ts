import { describe, expect, it } from 'vitest';
import { NETWORK_CHECKS } from '../../../src/model/hosts/skipped-check.ts';
import { hasChanged, quickRequestOf } from '../../../src/model/network/quick-probe.ts';
import { type NetworkProbeRequest, noFindings } from '../../../src/model/network.ts';
import { dnsQuestions, QUESTION_BYTES } from '../../../src/providers/swarm/network/dns-questions.ts';
import { networkScript } from '../../../src/providers/swarm/network/network-script.ts';
import { parseFindings } from '../../../src/providers/swarm/network/parse-findings.ts';
import { shellHost } from '../../support/hosts/shell-host.ts';
import { idOf } from '../../support/network/networks.ts';

const INGRESS = '8wzhn4lqq7j27qj6mwuffv8a1';
const SHOP = 'ktymd5hh4f0quqchpkqad6b2r';
const NAMESPACES = ['ingress_sbox', '1-8wzhn4lqq7', 'lb_ktymd5hh4', '1-ktymd5hh4f', '3c337fd2db8d'];

const entry = (host: number, via: string) => ({ network: SHOP, address: `10.0.1.${host}`, server: idOf('w1'), via });
const QUESTION: NetworkProbeRequest = {
  networks: [{ id: INGRESS, isIngress: true }, { id: SHOP }],
  ways: [
    { to: idOf('w1'), network: INGRESS, address: '10.0.0.3' },
    { to: idOf('w2'), network: INGRESS, address: '10.0.0.4' },
  ],
  names: [
    { network: SHOP, name: 'api', tasks: 2 },
    { network: SHOP, name: 'db', tasks: 1 },
  ],
  entries: [3, 4, 5].map((host) => entry(host, '192.0.2.11')),
};

/** Answers as a server does whose Docker is 28.5: `ip` and `bridge` in the namespace of a network have its tables. */
const SERVER = {
  id: 'echo 0',
  nsenter: 'ns=$(basename -- "$1"); shift; export ns; exec "$@"',
  ip: `case "$ns $*" in
  'ingress_sbox -4 -o addr'*) echo '4: eth0    inet 10.0.0.2/24 brd 10.0.0.255 scope global eth0' ;;
  'lb_ktymd5hh4 -4 -o addr'*) echo '10: eth0    inet 10.0.1.8/24 brd 10.0.1.255 scope global eth0'; echo '10: eth0    inet 10.0.1.2/32 scope global eth0' ;;
  *' -o link'*) echo '4: eth0@if5: <BROADCAST,MULTICAST,UP,LOWER_UP> mtu 1450 qdisc noqueue state UP' ;;
  '1-ktymd5hh4f neigh show') cat /run/neigh ;;
esac`,
  bridge: '[ "$ns" != 1-ktymd5hh4f ] || cat /run/fdb',
  ping: 'echo "$*" >>/run/pings; ! grep -qx "$6 $7" /run/lost 2>/dev/null && ! grep -qx "$7" /run/lost 2>/dev/null',
  // Docker's name server knows both tasks of `api`, and `db` not.
  bash: `case "$2" in
  *tcp*) grep -qx "$(echo "$2" | cut -d/ -f4)" /run/lost 2>/dev/null || { echo 'bash: connect: Connection refused' >&2; exit 1; }; exit 124 ;;
  *) cat >/run/asked; printf '\\000\\000\\201\\200\\000\\001\\000\\002\\000\\001\\201\\202\\000\\001\\000\\000' ;;
esac`,
};
const mac = (host: number): string => `02:42:0a:00:01:0${host}`;
const neigh = (...hosts: number[]) =>
  hosts.map((host) => `10.0.1.${host} dev vxlan0 lladdr ${mac(host)} PERMANENT`).join('\n');
const fdb = (...ways: readonly (readonly [number, string])[]) =>
  [
    '33:33:00:00:00:01 dev vxlan0 self permanent',
    ...ways.map(([host, via]) => `${mac(host)} dev vxlan0 dst ${via} link-netnsid 0 self permanent`),
  ].join('\n');

function ask(
  files: Readonly<Record<string, string>> = {},
  question = QUESTION,
  commands: Readonly<Record<string, string>> = SERVER,
  missing: readonly string[] = [],
) {
  const server = shellHost(commands);
  if (missing.length > 0) server.uninstall(...missing);
  for (const name of NAMESPACES) server.write(`var/run/docker/netns/${name}`, '');
  const well = [3, 4, 5].map((host) => [host, '192.0.2.11'] as const);
  for (const [name, text] of Object.entries({ neigh: neigh(3, 4, 5), fdb: fdb(...well), ...files }))
    server.write(`run/${name}`, `${text}\n`);
  const { status, out, err } = server.run(networkScript(question));
  expect([status, err]).toEqual([0, '']);
  return parseFindings(out, question);
}

describe('the network check script', () => {
  it("reports the server's own addresses, and only the differences", () => {
    const { ways, cpuMs, ...rest } = ask();
    expect(cpuMs).toBeGreaterThan(0);
    expect(ways.map(({ is }) => is)).toEqual(['open', 'open']);
    expect(rest).toEqual({
      addresses: { [INGRESS]: '10.0.0.2', [SHOP]: '10.0.1.8' },
      names: [{ network: SHOP, name: 'db', tasks: 1, found: 0 }],
      resolved: ['api'],
      entries: [],
    });
  });

  it('finds missing entries, and an entry that points to the wrong server', () => {
    const question = { ...QUESTION, entries: [...QUESTION.entries, entry(6, '192.0.2.12')] };
    const tables = {
      neigh: neigh(4, 5, 6),
      fdb: fdb([3, '192.0.2.11'], [5, '192.0.2.11'], [6, '192.0.2.11']),
    };
    expect(ask(tables, question).entries).toMatchObject([
      { address: '10.0.1.3', is: 'no-neighbour' },
      { address: '10.0.1.4', is: 'no-way' },
      { address: '10.0.1.6', is: 'astray', leadsTo: '192.0.2.11' },
    ]);
  });

  it('accepts an entry whose data path address no manager can confirm', () => {
    const question = { ...QUESTION, entries: QUESTION.entries.slice(0, 1) };
    expect(ask({ fdb: fdb([3, '198.51.100.1']) }, question).entries).toEqual([]);
  });

  it('distinguishes a blocked path from an MTU mismatch, and reports the largest packet size', () => {
    const sizes = [1450, 1442, 1430, 1410].map((size) => `${size - 28} 10.0.0.4`);
    const { ways } = ask({ lost: ['10.0.0.3', ...sizes].join('\n') });
    expect(ways).toEqual(
      expect.arrayContaining([
        { to: idOf('w1'), network: INGRESS, is: 'closed' },
        { to: idOf('w2'), network: INGRESS, is: 'large-lost', carries: 1450 },
      ]),
    );
  });

  it.each([
    ['a fault if the probe against the server itself is fast', 0, '9.00 0 0 9/90 7', 0, false],
    ['a fault if that probe is slow on an idle server', 2, '0.10 0 0 1/90 7', 3, false],
    ['unknown if that probe is slow and the load is high', 2, '2.40 0 0 1/90 7', 0, true],
    ['unknown if that probe is slow and many tasks have just become runnable', 2, '0.10 0 0 30/90 7', 0, true],
    ['unknown if that probe is slow and tasks wait for memory', 2, '0.10 0 0 1/90 7', 45, true],
  ])('reports a failed probe as %s', (_, seconds, load, pressure, isBusy) => {
    const bash = `case "$2 $ns" in *127.0.0.1*sbox) echo ${100 + seconds}.00 0 >/proc/uptime ;; esac\n${SERVER.bash}`;
    const files = {
      lost: '10.0.0.3',
      '../proc/uptime': '100.00 0',
      '../proc/loadavg': load,
      '../proc/cpuinfo': 'processor : 0\nprocessor : 1',
      '../proc/pressure/memory': `some avg10=${pressure}.00 avg60=0.00 avg300=0.00 total=1`,
    };
    const { ways, unknown } = ask(files, QUESTION, { ...SERVER, bash });
    expect([ways.map(({ is }) => is).sort(), unknown?.[0]]).toEqual(
      isBusy ? [['open'], { check: 'ways', reason: 'busy' }] : [['closed', 'open'], undefined],
    );
  });

  it('reads the conntrack table in every check, and sends no probe while it is full', () => {
    const table = (count: number) => ({
      '../proc/sys/net/netfilter/nf_conntrack_count': `${count}`,
      '../proc/sys/net/netfilter/nf_conntrack_max': '256',
    });
    const [normal, low] = [ask(table(10)), ask(table(210), quickRequestOf(QUESTION))];
    expect(low).toMatchObject({ conntrack: { count: 210, max: 256 }, ways: [{ is: 'open' }, { is: 'open' }] });
    expect([hasChanged(normal, low), hasChanged(low, low)]).toEqual([true, false]);
    expect(ask(table(255))).toMatchObject({ addresses: normal.addresses, ways: [], names: [], unknown: [] });
  });

  // Regular files cannot imitate that a sysctl returns nothing after its first read.
  it('reads no sysctl with the read of dash, which gets only its first digit', () =>
    expect(networkScript(QUESTION)).not.toMatch(/read [^;\n]*<\/proc\/sys\/(?!net\/ipv4\/ip_forward)/));

  it("lists the ports on which other hosts reach a process that is not Docker's", () => {
    const row = (address: string, inode: number, state = '0A') => `0: ${address} 0:0 ${state} 0:0 0:0 0 0 0 ${inode} 1`;
    const files = {
      '../var/run/docker.pid': '7',
      '../proc/net/tcp': [
        'sl local_address',
        row('00000000:0050', 1),
        row('0100007F:0051', 2),
        row('00000000:1F90', 3),
        row('0B00000A:0053', 4, '01'),
      ].join('\n'),
      '../proc/net/tcp6': ['sl', row(`${'0'.repeat(32)}:01BB`, 5), row(`${'0'.repeat(24)}01000000:0054`, 6)].join('\n'),
    };
    const ls = `case "$*" in *7/fd) echo 'lrwx------ 1 root root 64 Jan 1 00:00 9 -> socket:[3]' ;; esac`;
    expect(ask(files, QUESTION, { ...SERVER, ls }).hostListeners).toEqual([80, 443]);
    expect(ask(files).hostListeners).toBeUndefined();
  });

  it("counts the sockets of docker-proxy as Docker's, unless it serves a container", () => {
    const proxyFor = (address: string) => `docker-proxy\0-container-ip\0${address}\0-container-port\0`;
    const files = {
      '../var/run/docker.pid': '7',
      '../proc/7/task/7/children': '',
      '../proc/7/task/8/children': '20 21 ',
      '../proc/20/cmdline': proxyFor('172.18.0.25'),
      '../proc/21/cmdline': proxyFor('172.18.0.2'),
      '../proc/net/tcp': ['sl', ...[7, 20, 21, 22].map((n) => `0: 00000000:00${n} 0:0 0A 0:0 0:0 0 0 0 ${n} 1`)].join(
        '\n',
      ),
    };
    const ls = 'shift; for each; do echo "9 -> socket:[$(basename "$(dirname "$each")")]"; done';
    const listenersWith = (ip: string) => ask(files, QUESTION, { ...SERVER, ls, ip }).hostListeners;
    expect(listenersWith("echo '6: eth1    inet 172.18.0.25/16 scope global eth1'")).toEqual([0x21, 0x22]);
    expect(listenersWith('false'), "without the mesh's address").toEqual([0x22]);
  });

  it("reads the rules that limit the swarm's ports, which must cover IPv6 if the server has it", () => {
    const rules = (...more: string[]) =>
      `printf '%s\\n' '*filter' '-A INPUT -p tcp -m tcp --dport 2377 -j SWARM' ${more.join(' ')} '-A SWARM -j DROP'`;
    const limitWith = (ipv6Rules: string | null, source = '192.0.2.11/32') =>
      ask(
        {
          '../proc/sys/net/ipv4/ip_forward': '1',
          '../etc/swarm6.rules': '',
          ...(ipv6Rules !== null && { '../proc/net/if_inet6': '' }),
        },
        { networks: [], ways: [], names: [], entries: [], loadBalancers: [] },
        { ...SERVER, 'iptables-save': rules(`'-A SWARM -s ${source} -j ACCEPT'`), 'ip6tables-save': ipv6Rules ?? '' },
      ).dataPlane?.swarmPortLimit;
    const limit = { ports: ['2377/tcp'], sources: ['192.0.2.11'] };
    expect([limitWith(rules()), limitWith(null)]).toEqual([limit, limit]);
    expect([limitWith(''), limitWith(null, '192.0.0.0/8')]).toEqual([undefined, undefined]);
  });

  it('reads the routes of the host', () => {
    const routes = [
      'default via 192.0.2.1 dev eth0',
      '10.0.0.0/16 via 10.0.0.1 dev eth1',
      '10.0.0.1 dev eth1 scope link',
    ];
    const files = {
      routes: routes.join('\n'),
      addresses: '2: eth0    inet 203.0.113.2/32 scope global eth0\n3: eth1    inet 10.0.0.2/32 scope global eth1\n',
      '../proc/sys/net/ipv4/ip_forward': '1',
    };
    const ip = `[ "$*" != '-4 route show' ] || cat /run/routes\n[ "$*" != '-4 -o address show' ] || cat /run/addresses\n${SERVER.ip}`;
    const commands = { ...SERVER, ip, modprobe: '', 'iptables-save': '' };
    expect(ask(files, { ...QUESTION, loadBalancers: [] }, commands).dataPlane).toMatchObject({
      publicAddresses: ['203.0.113.2'],
      routes: [
        { destination: '10.0.0.0/16', isDirect: false },
        { destination: '10.0.0.1/32', isDirect: true },
      ],
    });
  });

  it('reports that ports are not checked without perl', () => {
    const request = { ...QUESTION, ports: [{ to: idOf('w1'), address: '127.0.0.1', port: 80 }] };
    const { ports, unknown } = ask({}, request, SERVER, ['perl']);
    expect([ports, unknown]).toEqual([undefined, [{ check: 'ports', reason: 'missing-tool', detail: 'perl' }]]);
  });

  it('names the table of a repaired neighbor entry whose address no longer responds', () => {
    const tables = { neigh: `${neigh(3, 4, 5)}\n${neigh(6)} proto 115\n${neigh(7)} proto 115`, lost: '10.0.1.6' };
    expect(ask(tables).repairedEntries).toEqual([{ network: SHOP, namespace: '1-ktymd5hh4f', address: '10.0.1.6' }]);
  });

  it('reports that it cannot run without root', () => {
    expect(ask({}, QUESTION, { ...SERVER, id: 'echo 1000' })).toEqual(noFindings('not-root'));
  });

  it.each([
    ['198.51.100.7', '198.51.100.7'],
    ['', null],
  ])('reads the data path address "%s" from the state file of the engine', (DataPathAddr, expected) => {
    const server = shellHost(SERVER);
    server.write('var/run/docker/netns/ingress_sbox', '');
    server.write(
      'var/lib/docker/swarm/docker-state.json',
      JSON.stringify({ AdvertiseAddr: '192.0.2.7:2377', DataPathAddr }),
    );
    const nothing = { networks: [], ways: [], names: [], entries: [] };
    expect(parseFindings(server.run(networkScript(nothing)).out, nothing).dataAddress).toBe(expected);
  });

  it('reports that Docker has no network namespaces yet', () => {
    const { out } = shellHost(SERVER).run(networkScript(QUESTION));
    expect(parseFindings(out, QUESTION)).toMatchObject({ ways: [], isEarly: true });
  });

  it('ignores a DNS response that is too small for all tasks', () => {
    const question = { ...QUESTION, ways: [], names: [{ network: SHOP, name: 'api', tasks: 300 }] };
    const answering = (flags: string) => {
      const bash = `cat >/dev/null; printf '\\000\\000\\${flags}\\200\\000\\001\\000\\375'`;
      return ask({}, question, { ...SERVER, bash }).names;
    };
    expect(answering('201')).toMatchObject([{ found: 253 }]);
    expect(answering('203')).toEqual([]);
  });

  it('never executes data from another server as a command', () => {
    const hostile = { network: SHOP, name: 'x;touch /run/hacked', tasks: 1 };
    const address = '$(touch /run/hacked)';
    const script = networkScript({
      ...QUESTION,
      names: [hostile],
      entries: [{ ...entry(3, '192.0.2.11'), address }],
      ways: [{ to: idOf('w1'), network: INGRESS, address }],
      ports: [{ to: idOf('w1'), address, port: 80 }],
    });
    expect(script).not.toContain('hacked');
  });
});

describe('a network probe that cannot run', () => {
  /** Everything that would count as a fault, then the skipped checks. */
  function outcome(missing: readonly string[], commands: Readonly<Record<string, string>> = {}, lost = '') {
    const question = { ...QUESTION, names: QUESTION.names.slice(0, 1) };
    const { ways, names, entries, unknown = [] } = ask({ lost }, question, { ...SERVER, ...commands }, missing);
    return [
      ...ways.flatMap(({ is }) => (is === 'open' ? [] : [`fault ${is}`])),
      ...[...names, ...entries].map(() => 'fault'),
      ...unknown.map(({ check, reason, detail }) =>
        [check, reason, reason === 'missing-tool' ? detail : ''].join(' ').trim(),
      ),
    ];
  }
  const NO_DNS = 'names missing-tool bash or nslookup';
  const NO_TCP = 'connections missing-tool bash or nc';

  it.each([
    [
      ['bash', 'nc', 'nslookup'],
      [NO_TCP, NO_DNS],
    ],
    [
      ['timeout', 'nc', 'nslookup'],
      [NO_TCP, NO_DNS],
    ],
    [['od', 'nslookup'], [NO_DNS]],
    [['ping'], ['sizes missing-tool ping']],
    [['bridge'], ['entries missing-tool bridge']],
    [
      ['ping', 'bash', 'nc', 'nslookup'],
      ['ways missing-tool ping', NO_TCP, 'sizes missing-tool ping', NO_DNS],
    ],
    [['nsenter'], NETWORK_CHECKS.map((check) => `${check} missing-tool nsenter`)],
  ])('is unknown, and no fault, without %s', (missing, expected) => {
    expect(outcome(missing)).toEqual(expected);
  });

  it('is unknown when nsenter may not enter the namespaces', () => {
    const nsenter = 'echo "nsenter: reassociate to namespace failed: Operation not permitted" >&2; exit 1';
    const requested = ['ways', 'connections', 'sizes', 'names', 'entries'];
    expect(outcome([], { nsenter })).toEqual(requested.map((check) => `${check} no-result`));
  });

  it('is unknown when ping may not open its socket, or when the name server does not reply', () => {
    expect(outcome([], { ping: 'exit 2' })).toEqual(['sizes missing-tool ping']);
    expect(outcome(['bash', 'nc'], { nslookup: 'echo "Usage: nslookup HOST"; exit 1' })).toEqual([
      NO_TCP,
      'names no-result',
    ]);
  });

  it('still finds a missing name with nslookup', () => {
    const nslookup = `echo "** server can't find $2: NXDOMAIN"; exit 1`;
    expect(outcome(['bash', 'nc'], { nslookup })).toEqual(['fault', NO_TCP]);
  });

  it("distinguishes a refusal from a timeout with an nc that reports refusals only with -v, like OpenBSD's", () => {
    const nc = `case "$*" in *' 10.0.0.4 '*) ! grep -q tcp /run/lost || exit 1 ;; esac
case "$*" in *-v*) echo 'nc: connect failed: Connection refused' >&2 ;; esac; exit 1`;
    expect(outcome(['bash', 'nslookup'], { nc })).toEqual([NO_DNS]);
    expect(outcome(['bash', 'nslookup'], { nc }, 'tcp')).toEqual(['fault tcp-lost', NO_DNS]);
    expect(outcome(['bash', 'nslookup'], { nc: 'exit 1' })).toEqual([NO_TCP, NO_DNS]);
  });
});

describe('dnsQuestions', () => {
  it('builds queries of equal length, even for the longest name', () => {
    const long = 'x'.repeat(63);
    const bytes = Buffer.from(
      dnsQuestions([
        { number: 0, name: 'db' },
        { number: 300, name: long },
      ]),
      'base64',
    );
    expect(bytes).toHaveLength(2 * QUESTION_BYTES);
    expect(bytes.readUInt16BE(QUESTION_BYTES)).toBe(300);
    expect(bytes.toString('latin1')).toContain(`\x05tasks\x3f${long}\0\0\x01\0\x01`);
  });
});
