import { readdirSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { compareVersions } from '../../../src/base/versions.ts';
import { diagnoseNetwork } from '../../../src/model/network/diagnose.ts';
import { hasUnknownInternals } from '../../../src/model/swarm/engine-releases.ts';
import { readRecording, replay } from '../../support/vm-lab/recordings.ts';

type Replacement = readonly [RegExp, string];

const RECORDINGS = readdirSync(new URL('../../support/vm-lab/recorded', import.meta.url)).map((file) =>
  file.replace(/\.json$/, ''),
);
const NO_REPLY: Replacement = [/reply \S+ 8080 .*/g, ''];
const HOST_REPLIES: Replacement = [/(reply \S+ 8080) .*/g, '$1 accepted 64'];

/** Diagnoses an edited recording, as if every server ran this version. */
function diagnose(name: string, engineVersion: string, ...edits: readonly Replacement[]) {
  const recording = readRecording(name);
  for (const [pattern] of edits) expect(recording.servers.flatMap(({ output }) => output).join('\n')).toMatch(pattern);
  const round = replay(recording, (output) => edits.reduce((text, [from, to]) => text.replace(from, to), output));
  const servers = round.swarm.servers.map((server) => ({ ...server, engineVersion }));
  const { faults, ports } = diagnoseNetwork({ ...round, swarm: { ...round.swarm, servers } });
  const kinds = faults.map(({ kind, isUnverified }) => (isUnverified ? `${kind}?` : kind));
  return { kinds: [...new Set(kinds)].sort(), faults, ports };
}

describe('a port of the routing mesh on one server', () => {
  // The script that made this recording listed the sockets of docker-proxy.
  const kindsWith = (...edits: readonly Replacement[]) =>
    diagnose('one-server-29.8', '29.8.1', [/listens 1F90/g, ''], ...edits).kinds;

  it('is healthy on Docker 29.8', () => expect(kindsWith()).toEqual([]));

  it('is healthy without the userland proxy', () =>
    expect(kindsWith([/-A DOCKER ! -i docker_gwbridge -p/g, '-A DOCKER -p'])).toEqual([]));

  // As integration/network/bridge/iptablesdoc in moby shows it.
  it('is healthy with the rule that Docker 29.9 adds for local containers', () => {
    const rule =
      '-A DOCKER -d 172.18.0.2/32 -i docker_gwbridge -o docker_gwbridge -p tcp -m tcp --dport 8080 -m conntrack ! --ctorigdst 172.18.0.2 -j ACCEPT';
    expect(kindsWith([/.*--dport 8080 -j ACCEPT/, `state host ${rule}\n$&`])).toEqual([]);
    expect(kindsWith([/.*--dport 8080 -j ACCEPT/, `state host ${rule}`])).toEqual(['FirewallRulesMissing']);
  });

  // As `programIngress` in libnetwork's service_linux.go writes them.
  it('is healthy with the rules of Docker 20.10', () =>
    expect(
      kindsWith(
        [/-A DOCKER .*(-p tcp -m tcp --dport 8080)/g, '-A DOCKER-INGRESS $1'],
        [/-A FORWARD -j DOCKER-FORWARD/, '-A FORWARD -j DOCKER-INGRESS'],
        [/state host -A PREROUTING .* -j DOCKER/, '$&-INGRESS\n$&'],
      ),
    ).toEqual([]));

  it.each<[string, Replacement]>([
    ['all rules are flushed', [/state host [-:*].*/g, '']],
    ['its DNAT rule is removed', [/.*--dport 8080 -j DNAT.*/, '']],
    ['its ACCEPT rule is removed', [/.*--dport 8080 -j ACCEPT/, '']],
    ['the jump to the filter chain is removed', [/.*-A FORWARD -j DOCKER-FORWARD/, '']],
    ['only another container accepts the port', [/-d 172.18.0.2\/32/, '-d 172.18.0.9/32']],
    ['only a standalone container has the port', [/docker_gwbridge( -p tcp -m tcp --dport 8080 -j DNAT)/, 'docker0$1']],
  ])('is reported on Docker 29.8 if %s', (_, edit) => expect(kindsWith(edit)).toEqual(['FirewallRulesMissing']));
});

describe('a port of the routing mesh that another process holds', () => {
  // `addLBBackend` in Docker 29.8 returns before it creates the rules and the IPVS service.
  const UNPUBLISHED: Replacement = [/.*--dport 8080.*|state ingress_sbox (FWM| {2}-> 0A|-A INPUT).*/g, ''];

  it.each<[string, readonly Replacement[]]>([
    ['other load balancers', []],
    ['no other load balancer', [[/state lb_.*/g, '']]],
  ])('is named as the cause on Docker 29.8, on a server with %s', (_, edits) => {
    const { faults } = diagnose('one-server-29.8', '29.8.1', UNPUBLISHED, ...edits);
    expect(faults).toMatchObject([{ kind: 'MissingBackend', saw: expect.stringContaining('listens on port 8080') }]);
    expect(faults[0]?.fixes).toEqual([{ description: expect.stringContaining('publish another port') }]);
  });
});

describe('a port without rules that the host accepts', () => {
  it.each([
    ['28.5.2', 3],
    ['29.8.1', 0],
  ])('on Docker %s counts as failed on %i servers, because only docker-proxy forwards it', (version, count) => {
    const { kinds, faults, ports } = diagnose('healthy', version, [/.*DOCKER-INGRESS.*/g, ''], HOST_REPLIES);
    expect(kinds).toEqual(['FirewallRulesMissing']);
    expect(ports.filter(({ isAnswering }) => !isAnswering)).toHaveLength(count);
    expect(faults.filter(({ effect }) => effect.includes('hang'))).toHaveLength(count);
  });
});

describe.each([
  ['healthy', []],
  ['forwarding', ['ForwardingDisabled', 'PortFiltered']],
  ['backends', ['BackendsIncomplete', 'LeftoverEntry', 'StaleBackend']],
  ['flushed', ['FirewallFlushesRules', 'FirewallRulesMissing', 'TrafficUnencrypted']],
  ['no-ipvs', ['IpvsUnavailable']],
  ['port-in-use', ['MissingBackend']],
])('the recordings of the case %s', (prefix, kinds) => {
  it.each(RECORDINGS.filter((name) => name.startsWith(prefix)))('have the planted faults: %s', (name) => {
    const { faults } = diagnoseNetwork(replay(readRecording(name)));
    expect([...new Set(faults.map(({ kind }) => kind))].sort()).toEqual(kinds);
  });
});

describe('an engine that is newer than every recording', () => {
  const NEWER = '99.0.0';

  it('starts right after the newest one', () => {
    const [newest = ''] = RECORDINGS.flatMap((name) => readRecording(name).servers)
      .flatMap(({ versions }) => /^[\d.]+/.exec(versions)?.[0] ?? [])
      .sort((a, b) => compareVersions(b, a));
    const next = newest.replace(/\d+$/, (patch) => `${Number(patch) + 1}`);
    expect([newest, next, ''].map(hasUnknownInternals)).toEqual([false, true, false]);
  });

  it.each<[string, Replacement]>([
    ['FirewallRulesMissing', [/DOCKER-INGRESS/g, 'DOCKER-MESH']],
    ['IpvsUnavailable', [/.*-A INPUT -d .* -j MARK.*/g, '']],
    ['MissingBackend', [/state ingress_sbox +-> 0A.*/g, '']],
    ['StaleBackend', [/state ingress_sbox FWM.*/g, '$&\nstate ingress_sbox -> 0A0000FA:0000 Masq 1 0 0']],
    ['ForwardingDisabled', [/ingress_sbox forward 1/, 'ingress_sbox forward 0']],
  ])('has %s only if a request fails', (kind, edit) => {
    expect(diagnose('healthy', '28.5.2', edit, HOST_REPLIES).kinds).toEqual([kind]);
    const { kinds, ports } = diagnose('healthy', NEWER, edit, HOST_REPLIES);
    expect([kinds, ports.filter(({ isAnswering }) => !isAnswering)]).toEqual([[`${kind}?`], []]);
    expect(diagnose('healthy', NEWER, edit, NO_REPLY).kinds).toEqual([kind]);
  });

  it('has WayLost only if a request fails', () => {
    const entries = Array.from({ length: 20 }, (_, index) => `\nentry ${index} no-way 1-abc`).join('');
    expect(diagnose('healthy', NEWER, [/$/, entries]).kinds).toEqual(['WayLost?']);
    expect(diagnose('healthy', NEWER, [/$/, entries], NO_REPLY).kinds).toContain('WayLost');
  });

  it('has TrafficUnencrypted only if an encrypted path fails', () => {
    expect(diagnose('healthy', NEWER, [/0xd0c4e3/g, '0xabc']).kinds).toEqual(['TrafficUnencrypted?']);
    expect(diagnose('flushed', NEWER, [/^busy$/gm, '']).kinds).toContain('TrafficUnencrypted');
  });

  it('still has the faults of its kernel', () => {
    expect(diagnose('healthy', NEWER, [/host forward 1/, 'host forward 0']).kinds).toEqual(['ForwardingDisabled']);
    expect(diagnose('no-ipvs', NEWER, HOST_REPLIES).kinds).toContain('IpvsUnavailable');
  });
});
