import type { ScenarioContext, SimulatedUsers } from '../../../../src/simulation/run-schedule.ts';
import type { Trace, Violation } from '../../../../src/simulation/trace.ts';
import { createAwsAccount } from '../aws/account.ts';
import { performAtConsole } from '../aws/console.ts';
import { createAccount } from '../cloud/account.ts';
import { cloudProviderOver, textsInMemory } from '../cloud/provider.ts';
import { judgeAccount } from '../cloud/violations.ts';
import { performDuringMove } from '../data/during-move.ts';
import { providerWithProtection } from '../data/protected-machines.ts';
import { createAuthor } from '../edits/author.ts';
import type { Operator } from '../operator/operator.ts';
import type { createReleaseOperator } from '../rollbacks/operator.ts';
import { performOnFiles } from './files.ts';
import { performOnHosts, standUpHosts } from './hosts.ts';
import { performIntent } from './intents.ts';
import { performOnNetworks } from './networks.ts';
import { performOnSwarm } from './swarm.ts';

interface Judge {
  /** Rules about what only these people see. */
  judge(trace: Trace): readonly Violation[];
}

/** The people around a cluster, and the operator who does what skep says, if the story has one. */
export function createPeople(stage: ScenarioContext): SimulatedUsers & Judge {
  const { scenario, sim, documents, actions } = stage;
  const account = scenario.isRented ? createAccount(sim) : null;
  const aws = createAwsAccount(sim);
  const violations: Violation[] = [];
  let operator: Operator | null = null;
  let author: ReturnType<typeof createAuthor> | null = null;
  let createReleaser: typeof createReleaseOperator | undefined;
  let releaser: ReturnType<typeof createReleaseOperator> | null = null;
  return {
    async prepare() {
      if (account) sim.overrides.provider = cloudProviderOver(account, textsInMemory());
      if (scenario.hasProtection) sim.overrides.provider = providerWithProtection();
      // Its file loads the AWS SDK.
      if (scenario.isOnAws) sim.overrides.provider = (await import('../aws/provider.ts')).awsProviderOver(aws);
      // An import takes real time. After the controller's start, it would race with the first reconciliation.
      if (scenario.hasRollbacks) createReleaser = (await import('../rollbacks/operator.ts')).createReleaseOperator;
      await standUpHosts(sim, scenario);
    },
    async begin() {
      releaser = createReleaser?.(stage) ?? null;
      if (!scenario.operator) return;
      // Its file loads the command line and the web page too.
      const { createOperator } = await import('../operator/operator.ts');
      operator = await createOperator(stage, scenario.operator);
    },
    async perform(name, act) {
      switch (act.kind) {
        case 'write-slowly':
        case 'delete-file':
        case 'rename':
        case 'break':
        case 'duplicate':
        case 'undo':
        case 'directory':
        case 'checkout-old':
        case 'checkout-branch':
        case 'wipe':
          return performOnFiles(documents, name, act);
        case 'pause-intent':
        case 'confirm':
        case 'retry':
        case 'abort':
        case 'rollout':
        case 'rebalance':
        case 'recover':
        case 'backup':
        case 'reboot':
        case 'agree':
        case 'move-service':
        case 'restore-service':
        case 'restore-waiting':
          return performIntent(sim, name, act);
        case 'outage':
        case 'reinstall':
        case 'hinder':
        case 'needs-restart':
        case 'left-images':
        case 'reboots':
        case 'no-login':
        case 'way-off':
        case 'adopt':
          return performOnHosts(sim, documents, name, act);
        case 'change-files':
        case 'commit':
        case 'operate':
          author ??= createAuthor(stage, name);
          return author.perform(act);
        case 'rollback-command':
        case 'cut-database':
        case 'drop-connections':
        case 'restart-engines':
        case 'ship-images':
          return (await releaser?.perform(act)) ?? { what: 'the story has no releases' };
        case 'during-move':
          return performDuringMove(stage, name, act, violations);
        case 'network':
          return performOnNetworks(sim, name, act);
        case 'cloud':
          account?.spoil(act);
          // What it makes late comes within the same time once more.
          return { what: `the cloud has a fault: ${act.how}`, undo: async () => {}, afterMs: act.ms * 2 };
        case 'console':
          return performAtConsole(sim, aws, name, act);
        case 'aws':
          return aws.startFault(act);
        case 'old-form':
          return (await operator?.openForm(name, act)) ?? { what: 'nobody has the page open' };
        default:
          return performOnSwarm(sim, actions, name, act);
      }
    },
    async end() {
      await author?.end();
      await operator?.end();
      await releaser?.end();
    },
    judge: (trace) => [
      ...violations,
      ...aws.violations,
      ...(account ? judgeAccount(account, trace) : []),
      ...(author?.judge() ?? []),
      ...(releaser?.judge(trace) ?? []),
    ],
  };
}
