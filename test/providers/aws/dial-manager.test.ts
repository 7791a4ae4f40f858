import { PassThrough } from 'node:stream';
import { describe, expect, it } from 'vitest';
import { systemClock } from '../../../src/base/clock.ts';
import { ok } from '../../../src/base/result.ts';
import type { MachineId } from '../../../src/model/ids.ts';
import {
  createNodeDialer,
  type DialOptions,
  managersIn,
  sshTargetForInstance,
} from '../../../src/providers/aws/dial-manager.ts';
import { greetingArgs } from '../../../src/providers/remote/ssh/ssh-args.ts';
import { anAwsSpec } from '../../support/aws/an-aws-spec.ts';
import { aMember, aRecord, aSwarm, asManager } from '../../support/planner/builders.ts';

const target = { id: 'i-0123456789abcdef0', address: '172.20.0.5' };
const argsFor = (ssh: object) => {
  const access = anAwsSpec({ access: { ssh } }).spec.aws?.access.ssh;
  return access ? greetingArgs(sshTargetForInstance(access, target), { knownHostsFile: null, via: null }) : [];
};
const words = (args: readonly string[]) =>
  args.filter((arg) => /^(ubuntu$|IdentityFile|HostName|ProxyCommand)/.test(arg));

describe('ssh', () => {
  it('connects to the private address, identifies the host by its instance ID, and forwards nothing', () => {
    const args = argsFor({});
    expect(words(args)).toEqual([]);
    expect(args.slice(-3, -1)).toEqual(['--', '172.20.0.5']);
    for (const option of [
      'BatchMode=yes',
      'ForwardAgent=no',
      'ClearAllForwardings=yes',
      'RemoteCommand=none',
      `HostKeyAlias=${target.id}`,
    ])
      expect(args).toContain(option);
  });

  it('uses the settings in the spec, and passes the instance ID to a proxy command as the host', () => {
    const proxyCommand = 'aws ssm start-session --target %h --parameters portNumber=%p';
    expect(words(argsFor({ user: 'ubuntu', identityFile: '~/.ssh/ops', proxyCommand }))).toEqual([
      'IdentityFile="~/.ssh/ops"',
      `HostName=${target.id}`,
      `ProxyCommand=${proxyCommand}`,
      'ubuntu',
    ]);
    // Session Manager takes some seconds, and ssh waits no longer than skep does.
    expect(argsFor({ proxyCommand })).toContain('ConnectTimeout=12');
  });

  it.each([{ user: '-oProxyCommand=x' }, { user: 'a b' }, { proxyCommand: 'a\nb' }, { identityFile: '' }])(
    'rejects an invalid user, file or command: %j',
    (ssh) => {
      expect(() => argsFor(ssh)).toThrow();
    },
  );
});

describe('the managers to connect to', () => {
  const manager = (hostname: string, address: string | null, isLeader = false) =>
    aMember(hostname, { hostname, address, ...asManager(isLeader) });
  const silent = { ...manager('i-0000000000000000d', '10.0.0.4'), ...asManager() };

  it('are the reachable ones, with the leader first', () => {
    const members = [
      manager('i-0000000000000000a', '10.0.0.1'),
      manager('i-0000000000000000b', '10.0.0.2', true),
      aMember('i-0000000000000000c', { address: '10.0.0.3' }),
      { ...silent, manager: { leader: false, reachability: 'unreachable' as const } },
    ];
    expect(managersIn(members).map(({ id }) => id)).toEqual(['i-0000000000000000b', 'i-0000000000000000a']);
  });

  it.each([
    ['-oProxyCommand=x', '10.0.0.1'],
    ['somebody', '10.0.0.1'],
    ['i-0000000000000000a', '-oProxyCommand=x'],
    ['i-0000000000000000a', null],
  ])('exclude a manager that reports the name %s and the address %s', (name, address) => {
    expect(managersIn([manager(name, address, true)])).toEqual([]);
  });
});

it('the checks of 40 routes read the table once a minute, and again for a node that is new', async () => {
  const record = aRecord({ spec: anAwsSpec({ access: { ssh: {} } }) });
  const state = { now: 0, reads: 0, instance: target.id };
  const options = {
    records: { read: async () => ok(record) },
    async lastView() {
      state.reads += 1;
      return ok(aSwarm({ members: [aMember('n1', { hostname: state.instance, address: target.address })] }));
    },
    access: { loginOf: async () => ok(record.spec.spec.aws?.access.ssh) },
    tunnels: { connectTo: async () => new PassThrough() },
  } as unknown as DialOptions;
  const reach = createNodeDialer(options, { ...systemClock, monotonic: () => state.now });
  const port = { address: '127.0.0.1', port: 443, isPolled: true } as const;
  const check = async () =>
    expect((await reach(record.cluster, state.instance as MachineId, port, new AbortController().signal)).ok).toBe(
      true,
    );
  for (; state.now < 90_000; state.now += 10_000) await Promise.all(Array.from({ length: 40 }, check));
  expect(state.reads).toBe(2);
  state.instance = 'i-0aaaaaaaaaaaaaaaa';
  await check();
  expect(state.reads).toBe(3);
});
