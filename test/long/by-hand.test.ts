import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { noticesOf } from '../../src/controller/status/notices.ts';
import { ON_CONTROLLER_HOST, REMEDIATION_COMMANDS } from '../../src/model/commands.ts';
import { eventually, runningTasks } from '../support/engine/docker-oracle.ts';
import { SERVICE_IMAGE } from '../support/engine/real-engine.ts';
import { aDesired, aMember, anObserved, aSwarm } from '../support/planner/builders.ts';
import { type RealCluster, startRealCluster } from '../support/real-cluster/real-cluster.ts';
import { openTerminal, type Terminal } from '../support/real-cluster/terminal.ts';
import { runAdvice } from '../support/run-advice.ts';

const SPEC = { managers: 3, workers: { web: 2 } } as const;

describe('after manual changes to a swarm', () => {
  let c: RealCluster;
  let worker = '';
  let paste: Terminal;

  beforeAll(async () => {
    c = await startRealCluster('hand', 6, SPEC);
    await c.untilReady(5);
    worker = await c.node('web');
    paste = await openTerminal(c.workspace, c.engine.dockerHost);
    await c.controller.stop();
    // No routine look helps from here on.
    c.restart({ SKEP_RESYNC: '1h' });
    // A status without news is not written anew.
    await c.commit({ ...SPEC, spec: { health: { unhealthyAfter: '10m' } } });
    await c.until('looked at', ({ status }) => Number(status.controller?.term) > 1 && status.phase === 'Ready');
  });
  afterAll(() => c?.down());

  it('a one-shot command also probes nodes that just started', async () => {
    expect(await paste('skep plan')).toContain('No changes: everything is as declared.');
  });

  it('a drained worker is reported within seconds, with a remediation that runs as printed', async () => {
    await c.swarm('node', 'update', '--availability', 'drain', worker);
    const { status } = await c.until('told', (file) => file.status.drift.length > 0, 30_000);
    expect(status.because).toContain(`node ${worker} has drifted: availability was manually set to drain`);
    await runAdvice(status.drift[0]?.answer ?? '', REMEDIATION_COMMANDS.activate(c.name, worker), paste);
    await c.until('well', (file) => file.status.drift.length === 0, 30_000);
  });

  it('the doctor finds a closed port, and its advice opens it', async () => {
    const rule = (how: '-I' | '-D') =>
      c.engine.docker('exec', worker, 'iptables', how, 'INPUT', '-p', 'udp', '--dport', '4789', '-j', 'DROP');
    await rule('-I');
    const text = await paste.said('skep doctor hand');
    expect(text).toContain(`overlay network packets between ${worker} and the other servers are dropped`);
    const [, open = ''] = /(iptables -I INPUT -s .*)/.exec(text) ?? [];
    await runAdvice(text, ON_CONTROLLER_HOST.inContainer(worker, open), paste);
    expect(await paste('skep doctor hand')).toContain('connectivity verified on 10 paths');
    await rule('-D');
  });

  it('the doctor finds an exhausted network, and its advice resolves it', async () => {
    await c.swarm('network', 'create', '-d', 'overlay', '--subnet', '10.99.0.0/29', 'tiny');
    await c.swarm('network', 'create', '-d', 'overlay', 'larger');
    const how = ['--detach', '--no-resolve-image', '--network', 'tiny', '--name', 'many', '--replicas', '6'];
    await c.swarm('service', 'create', ...how, SERVICE_IMAGE, 'sleep', '100000');
    const manager = await c.node('managers');
    const full = async () => {
      const text = await paste.said('skep doctor hand');
      return text.includes('the network tiny is full') ? text : null;
    };
    const text = await eventually('it is full', 60_000, full);
    await runAdvice(text, REMEDIATION_COMMANDS.leaveNetwork(c.name, 'SERVICE', 'tiny'), (line) =>
      paste(line.replace('LARGER', 'larger --detach').replace('SERVICE', 'many')),
    );
    await eventually('all run', 120_000, async () => (await runningTasks(c.engine, manager, 'many')).length === 6);
    expect(await full()).toBe(null);
    await c.swarm('service', 'rm', 'many');
    await c.swarm('network', 'rm', 'tiny', 'larger');
  });

  it('a paused node is reported with the command that resumes it', async () => {
    await c.engine.docker('pause', worker);
    // An observation that the pause interrupts reports Docker's own error, which also says "is paused".
    const command = REMEDIATION_COMMANDS.unpause(worker);
    const { status } = await c.until('told', (file) => file.status.because.includes(command), 30_000);
    expect(status.because).toContain(`${worker} is paused`);
    await runAdvice(status.because, REMEDIATION_COMMANDS.unpause(worker), paste);
    await c.until('well', (file) => file.status.phase === 'Ready', 60_000);
  });

  it('a node that lost the overlay networks recovers with the advised command', async () => {
    // Docker gets into this by chance, once in many recoveries.
    const member = aMember(worker);
    const swarm = { ok: true, value: aSwarm({ members: [member], withoutNetworks: [member.id] }) } as const;
    const [notice] = noticesOf(anObserved({ swarm }), aDesired({ spec: { provider: 'local' } }), null);
    // The status from before the restart is Ready too.
    await Promise.all([
      runAdvice(notice?.cure ?? '', REMEDIATION_COMMANDS.restartNode(worker), paste),
      c.until('the restart is reported', (file) => file.status.phase !== 'Ready', 60_000),
    ]);
    await c.until('well', (file) => file.status.phase === 'Ready', 60_000);
  });

  it('a lost leader is reported within seconds, and the other managers elect a new one', async () => {
    const leader = (await c.members()).find(({ manager }) => manager === 'leader')?.hostname ?? '';
    await c.engine.docker('pause', leader);
    try {
      const { status } = await c.until('told', (file) => file.status.phase !== 'Ready', 30_000);
      expect(status.because).toContain('the managers are electing a leader');
    } finally {
      await c.engine.docker('unpause', leader);
    }
    await c.until('well', (file) => file.status.phase === 'Ready', 120_000);
  });

  describe('each remediation runs as printed', () => {
    interface Case {
      readonly subject: () => Promise<string>;
      /** Brings about what it cures. */
      readonly before?: () => Promise<unknown>;
      readonly typed?: () => Promise<string>;
      /** What else the cure names. Left out: the provider. */
      readonly beside?: () => Promise<string>;
    }
    const aWorker = { subject: async () => worker };
    const aManager = { subject: () => c.node('managers') };
    const aService = { subject: async () => 'api' };
    const theSwarm = { subject: async () => '' };
    // `docker node promote` and `demote` return before the Raft membership has changed.
    const untilManagerStatus = (status: string) =>
      eventually(`the manager status is "${status}"`, 90_000, async () => {
        const format = '{{with .ManagerStatus}}{{.Reachability}}{{end}}';
        return (await c.swarm('node', 'inspect', '-f', format, worker)) === status;
      });
    let key = '';
    const FOR_ONE_ENGINE = ['removeDisk', 'unpause', 'restartNode', 'unlock', 'leave'];
    const CASES: Readonly<Record<keyof typeof REMEDIATION_COMMANDS, Case>> = {
      activate: aWorker,
      removeHoldLabel: { ...aWorker, before: () => c.swarm('node', 'update', '--label-add', 'skep.hold=me', worker) },
      promote: aWorker,
      restartNode: aWorker,
      demote: { ...aWorker, before: () => untilManagerStatus('reachable') },
      rollBack: { ...aService, before: () => c.swarm('service', 'update', '--detach', '--env-add', 'A=1', 'api') },
      discardNodeData: aWorker,
      discardServiceData: aService,
      stopInDrain: aService,
      skipInDrain: aService,
      stopProbing: aService,
      forceUpdate: aService,
      pinToNode: {
        ...aService,
        beside: async () => (await runningTasks(c.engine, await c.node('managers'), 'api'))[0] ?? '',
      },
      leaveNetwork: {
        ...aService,
        async before() {
          for (const network of ['small', 'LARGER']) await c.swarm('network', 'create', '-d', 'overlay', network);
          await c.swarm('service', 'update', '--detach', '--network-add', 'small', 'api');
        },
        beside: async () => 'small',
      },
      rotateRoot: theSwarm,
      showJoinCommand: theSwarm,
      showUnlockKey: { ...theSwarm, before: () => c.swarm('swarm', 'update', '--autolock=true') },
      unlock: {
        ...aManager,
        async before() {
          key = await c.swarm('swarm', 'unlock-key', '-q');
          const manager = await c.node('managers');
          await c.engine.docker('restart', manager);
          const locked = () => c.engine.inNode(manager, 'info', '-f', '{{.Swarm.LocalNodeState}}');
          await eventually('it is locked', 60_000, async () => (await locked()) === 'locked');
        },
        typed: async () => key,
      },
      disableAutolock: theSwarm,
      removeDisk: { subject: async () => 'left', before: () => c.engine.docker('volume', 'create', 'left') },
      unpause: { ...aWorker, before: () => c.engine.docker('pause', worker) },
      leave: { ...aWorker, before: () => untilManagerStatus('') },
      removeMember: aWorker,
    };

    beforeAll(async () => {
      await c.controller.stop();
      await c.swarm('service', 'create', '--detach', '--name', 'api', SERVICE_IMAGE, 'sleep', '1000');
    });

    it.each(Object.keys(CASES) as (keyof typeof REMEDIATION_COMMANDS)[])('%s', async (name) => {
      const { subject, before, typed, beside } = CASES[name];
      await before?.();
      const operands = [await subject(), (await beside?.()) ?? 'local'];
      const command = REMEDIATION_COMMANDS[name] as (...words: string[]) => string;
      const cure = FOR_ONE_ENGINE.includes(name) ? command(...operands) : command(c.name, ...operands);
      await paste(cure, await typed?.());
    });
  });
});
