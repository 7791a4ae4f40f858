import type { AutoScalingClient, AutoScalingGroup } from '@aws-sdk/client-auto-scaling';
import type { CloudFormationClient, Stack as SdkStack } from '@aws-sdk/client-cloudformation';
import { seededRandom } from '../../../../src/base/random.ts';
import type { WorldStore } from '../../../../src/providers/simulated/world-store.ts';
import { diceOf } from '../../../../src/simulation/dice.ts';
import type { EventOutcome } from '../../../../src/simulation/machine-failures.ts';
import type { AwsFault, ScenarioEvent } from '../../../../src/simulation/scenario.ts';
import { count, type Simulation } from '../../../../src/simulation/simulation.ts';
import type { Violation } from '../../../../src/simulation/trace.ts';
import { createGroups, type Groups } from './groups.ts';
import { createStacks, describeStack, type Stacks, sdkError } from './stacks.ts';
import { violationsOf } from './violations.ts';

/**
 * An account whose reads omit and delay what they should report. skep may rely on these promises: of two consecutive listings of
 * groups, and of a controller's first two listings of stacks, one is complete and current. A read by ID is current, but may
 * lack the outputs.
 */
export interface AwsAccount {
  readonly groups: Groups;
  readonly stacks: Stacks;
  readonly violations: Violation[];
  /** While they are silent, skep observes no engine. */
  readonly agents: { areSilent: boolean };
  startFault(event: Extract<ScenarioEvent, { kind: 'aws' }>): EventOutcome;
  /** The clients of one controller. */
  clientsOver(worlds: WorldStore): { cloudformation: CloudFormationClient; autoscaling: AutoScalingClient };
}

const MAX_STALE_MS = 30_000;
const OMITTED_FIELDS = { tags: 'Tags', parameters: 'Parameters', protection: 'EnableTerminationProtection' } as const;

export function createAwsAccount({ clock, worlds: nature, injectedFaults }: Simulation): AwsAccount {
  const groups = createGroups(clock, nature);
  const stacks = createStacks(clock, groups);
  const violations: Violation[] = [];
  /** Each fault affects the stacks and groups whose names contain `target`, in this share of the reads. */
  const active = new Set<{ readonly how: AwsFault; readonly target: string; readonly share: number }>();
  let dice = diceOf(seededRandom(0));

  function strikes(fault: AwsFault, name?: string): boolean {
    const isHit = [...active].some(
      ({ how, target, share }) => how === fault && (name?.includes(target) ?? true) && dice.chance(share),
    );
    if (isHit) count(injectedFaults, `${fault} × aws`);
    return isHit;
  }
  const withoutOutputs = (stack: SdkStack): SdkStack =>
    strikes('outputs', stack.StackName) ? { ...stack, Outputs: undefined } : stack;

  function faultyStacks(): readonly SdkStack[] {
    const listed = stacks.list(strikes('stale') ? dice.between(0, MAX_STALE_MS) : 0).map(describeStack);
    return listed.flatMap((stack) => {
      const omitted = Object.entries(OMITTED_FIELDS).filter(([fault]) => strikes(fault as AwsFault, stack.StackName));
      return strikes('stack', stack.StackName)
        ? []
        : { ...stack, ...Object.fromEntries(omitted.map(([, field]) => [field, undefined])) };
    });
  }
  const faultyGroups = (listed: readonly AutoScalingGroup[]): readonly AutoScalingGroup[] =>
    listed.flatMap((group) =>
      strikes('group') ? [] : { ...group, Instances: group.Instances?.filter(() => !strikes('instances')) },
    );

  function clientsOver(worlds: WorldStore) {
    /** The listings whose next response must be true. */
    const owed = new Set<string>();
    let stackListings = 0;
    function listing<T>(kind: 'stacks' | 'groups', truth: readonly T[], faulty: () => readonly T[]): readonly T[] {
      const isPromised = kind === 'groups' || stackListings++ === 0;
      if (owed.delete(kind) || active.size === 0) return truth;
      const response = faulty();
      if (isPromised && JSON.stringify(response) !== JSON.stringify(truth)) owed.add(kind);
      return response;
    }

    function describeStacks(id: string | undefined): readonly SdkStack[] {
      const truth = stacks.list().map(describeStack);
      if (id === undefined) return listing('stacks', truth, faultyStacks).map(withoutOutputs);
      const found = truth.filter(({ StackId }) => StackId === id);
      if (found.length === 0) throw sdkError('ValidationError', `Stack with id ${id} does not exist`);
      return found.map(withoutOutputs);
    }

    const clientOf = (respond: (action: string, input: { StackName?: string }) => unknown) => ({
      async send(command: { readonly input: object }) {
        const action = command.constructor.name.replace(/Command$/, '');
        if (action.startsWith('Describe') && dice.chance(0.3) && strikes('throttled'))
          throw sdkError('Throttling', 'Rate exceeded');
        violations.push(...violationsOf(action, command.input, { stacks, nature, at: clock.now() }));
        return respond(action, command.input);
      },
    });
    const cloudformation = clientOf((action, input) =>
      action === 'DescribeStacks' ? { Stacks: describeStacks(input.StackName) } : stacks.call(action, input),
    );
    const autoscaling = clientOf(async (action, input) => {
      const output = await groups.call(action, input, worlds);
      if (action !== 'DescribeAutoScalingGroups') return output;
      const truth = (output as { AutoScalingGroups: readonly AutoScalingGroup[] }).AutoScalingGroups;
      return { AutoScalingGroups: listing('groups', truth, () => faultyGroups(truth)) };
    });
    return { cloudformation, autoscaling } as unknown as ReturnType<AwsAccount['clientsOver']>;
  }

  return {
    groups,
    stacks,
    violations,
    agents: { areSilent: false },
    clientsOver,
    startFault({ how, roll, ms }) {
      dice = diceOf(seededRandom(Math.floor(roll * 2 ** 31)));
      const fault = { how, target: dice.pick(['-Base', '-Balancer', '-Pool-', 'skep-']), share: dice.pick([0.5, 1]) };
      function setActive(isActive: boolean): void {
        if (isActive) active.add(fault);
        else active.delete(fault);
        if (how === 'failed-update') stacks.faults.failsUpdates = isActive;
      }
      setActive(true);
      return { what: `AWS has a fault: ${how}`, undo: async () => setActive(false), afterMs: ms };
    },
  };
}
