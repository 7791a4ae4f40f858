import type { Clock } from '../base/clock.ts';
import { pageOf } from './protocol/page.ts';
import { type Action, type AwsService, type OutputMap, ServiceError } from './protocol/service.ts';
import { textAt } from './template/json.ts';

/**
 * In strict mode, the region is as unhelpful as the documentation and the bug reports of AWS allow: operations and
 * change sets take time, outputs are absent unless a stack is complete, reads are stale or throttled, and lists are paged
 * and lack the termination protection.
 */
export interface Strictness {
  /** How long every stack operation is reported as in progress, at least. */
  readonly operationMs: number;
  /** How long a target group delays the termination of an instance. */
  readonly deregistrationMs: number;
}

const PAGE_SIZE = 3;
/** Every nth read is throttled, and every nth listing lacks one entry. Two consecutive listings never lack the same. */
const THROTTLE_EVERY = 23;
const OMIT_EVERY = 3;
const HAS_OUTPUTS = /^(CREATE|UPDATE|UPDATE_ROLLBACK)_COMPLETE$/;
const WRITES = ['CreateStack', 'UpdateStack', 'DeleteStack'];

function throttled(service: AwsService): AwsService {
  let reads = 0;
  const wrap =
    (action: Action): Action =>
    (...args) => {
      if (++reads % THROTTLE_EVERY === 0) throw new ServiceError('Throttling', 'Rate exceeded');
      return action(...args);
    };
  return Object.fromEntries(
    Object.entries(service).map(([name, action]) => [name, name.startsWith('Describe') ? wrap(action) : action]),
  );
}

/** Returns a function that omits one entry from some of the lists that it is given. */
function createOmitter() {
  let lists = 0;
  return (entries: readonly OutputMap[]): readonly OutputMap[] => {
    const turn = ++lists / OMIT_EVERY;
    return entries.filter((_, i) => !Number.isInteger(turn) || i !== turn % entries.length);
  };
}

/** Only a request for several groups may lack one, so that reading that group again tells the truth. */
export function strictAutoScaling(service: AwsService): AwsService {
  const omit = createOmitter();
  return throttled({
    ...service,
    async DescribeAutoScalingGroups(...args) {
      const response = (await service.DescribeAutoScalingGroups?.(...args)) ?? {};
      const groups = response.AutoScalingGroups as readonly OutputMap[];
      return { ...response, AutoScalingGroups: groups.length > 1 ? omit(groups) : groups };
    },
  });
}

export function strictCloudFormation(service: AwsService, { operationMs }: Strictness, clock: Clock): AwsService {
  const omit = createOmitter();
  /** The response for a stack's name from before the last write, which the next read by that name gets. */
  const stale = new Map<string, () => OutputMap>();
  const describedChangeSets = new Set<unknown>();
  const describe: Action = async (...args) => (await service.DescribeStacks?.(...args)) ?? {};

  function asReported(stack: OutputMap): OutputMap {
    const startedAt = (stack.LastUpdatedTime ?? stack.CreationTime) as Date;
    const actual = String(stack.StackStatus);
    const isRecent = clock.now() - startedAt.getTime() < operationMs && HAS_OUTPUTS.test(actual);
    const StackStatus = isRecent ? actual.replace('COMPLETE', 'IN_PROGRESS') : actual;
    return { ...stack, StackStatus, Outputs: HAS_OUTPUTS.test(StackStatus) ? stack.Outputs : undefined };
  }

  const withStaleRead =
    (write: Action): Action =>
    async (input, caller, signal) => {
      const StackName = textAt(input, 'StackName');
      const before = await Promise.resolve(describe({ StackName }, caller, signal)).then(
        (response) => () => response,
        (error: unknown) => () => {
          throw error;
        },
      );
      const response = await write(input, caller, signal);
      stale.set(`${caller.account} ${StackName.split('/')[1] ?? StackName}`, before);
      return response;
    };

  return throttled({
    ...Object.fromEntries(
      Object.entries(service).map(([name, action]) => [name, WRITES.includes(name) ? withStaleRead(action) : action]),
    ),
    async DescribeChangeSet(...args) {
      const response = (await service.DescribeChangeSet?.(...args)) ?? {};
      if (describedChangeSets.has(response.ChangeSetId)) return response;
      describedChangeSets.add(response.ChangeSetId);
      return {
        ...response,
        Status: 'CREATE_IN_PROGRESS',
        StatusReason: undefined,
        ExecutionStatus: 'UNAVAILABLE',
        Changes: [],
      };
    },
    async DescribeStacks(input, caller, signal) {
      const name = textAt(input, 'StackName');
      const token = textAt(input, 'NextToken');
      const previous = stale.get(`${caller.account} ${name}`);
      stale.delete(`${caller.account} ${name}`);
      const response = previous ? previous() : await describe(name ? input : {}, caller, signal);
      const stacks = (response.Stacks as readonly OutputMap[]).map(asReported);
      if (name) return { Stacks: stacks };
      const { page, NextToken } = pageOf(stacks, token, PAGE_SIZE, ({ StackId }) => String(StackId));
      return { Stacks: omit(page).map((stack) => ({ ...stack, EnableTerminationProtection: undefined })), NextToken };
    },
  });
}
