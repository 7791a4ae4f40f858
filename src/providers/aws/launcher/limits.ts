import { z } from 'zod';
import { CliError } from '../../../base/exit.ts';
import type { AwsLimits } from '../../aws-account.ts';
import type { Session } from './session.ts';
import { elementsAt, filtersOf, listEc2, type SignedCalls, textAt } from './signed-call.ts';

/** "Running On-Demand Standard (A, C, D, H, I, M, R, T, Z) instances". */
const VCPU_QUOTA = { ServiceCode: 'ec2', QuotaCode: 'L-1216C47A' };
/** EC2's error codes for an account that may launch nothing. */
const BLOCKED = /^(PendingVerification|Blocked|OptInRequired)$/;

const planSchema = z.object({ accountPlanType: z.enum(['FREE', 'PAID']) });
const quotaSchema = z.object({ Quota: z.object({ Value: z.number() }) });

export function openLimits(calls: SignedCalls, region: string, { read, signal }: Session): AwsLimits {
  async function json<T>(schema: z.ZodType<T>, action: string, call: () => Promise<unknown>): Promise<T> {
    const parsed = schema.safeParse(await read(action, call));
    if (!parsed.success) throw new CliError(`Cannot ${action}: the response lacks the expected field.`);
    return parsed.data;
  }

  const list = (action: string, Action: string, set: string, input: Readonly<Record<string, string>>) =>
    read(action, () => listEc2(calls, Action, set, input, signal));

  return {
    async isOnFreePlan() {
      const call = () => calls.json('freetier', 'GetAccountPlanState', {}, signal);
      return (await json(planSchema, "read the account's plan", call)).accountPlanType === 'FREE';
    },
    async freePlanTypes() {
      const input = filtersOf({ 'free-tier-eligible': ['true'] });
      const types = await list(
        'list the instance types of the Free plan',
        'DescribeInstanceTypes',
        'instanceTypeSet',
        input,
      );
      return types.flatMap((item) => textAt(item, 'instanceType') ?? []);
    },
    async vcpuQuota() {
      const call = () => calls.json('servicequotas', 'GetServiceQuota', VCPU_QUOTA, signal);
      return (await json(quotaSchema, 'read the vCPU quota', call)).Quota.Value;
    },
    async runningInstances() {
      const input = filtersOf({ 'instance-state-name': ['pending', 'running'] });
      const reservations = await list('list the instances', 'DescribeInstances', 'reservationSet', input);
      return reservations
        .flatMap((reservation) => elementsAt(reservation, 'instancesSet', 'item'))
        .map((item) => ({
          type: textAt(item, 'instanceType') ?? '',
          isSpot: textAt(item, 'instanceLifecycle') === 'spot',
        }));
    },
    async zonesOffering(type) {
      const input = { LocationType: 'availability-zone', ...filtersOf({ 'instance-type': [type] }) };
      const Action = 'DescribeInstanceTypeOfferings';
      const set = 'instanceTypeOfferingSet';
      const offerings = await list(`list the zones that offer ${type}`, Action, set, input);
      // Local Zones and Wavelength Zones have longer names.
      const isOrdinary = (zone: string): boolean => zone.slice(0, -1) === region;
      return offerings
        .flatMap((item) => textAt(item, 'location') ?? [])
        .filter(isOrdinary)
        .sort();
    },
    launchRefusal: (ImageId, InstanceType) =>
      read('try a launch in a dry run', () =>
        calls
          .query('ec2', 'RunInstances', { DryRun: 'true', ImageId, InstanceType, MinCount: '1', MaxCount: '1' }, signal)
          .then(
            () => null,
            (error: Error) => {
              if (error.name === 'DryRunOperation') return null;
              if (BLOCKED.test(error.name)) return error.message;
              throw error;
            },
          ),
      ),
    async zonesOfSubnets(ids) {
      const input = Object.fromEntries(ids.map((id, i) => [`SubnetId.${i + 1}`, id]));
      const subnets = await list('describe the subnets', 'DescribeSubnets', 'subnetSet', input);
      return ids.map((id) => {
        const subnet = subnets.find((item) => textAt(item, 'subnetId') === id);
        const zone = subnet && textAt(subnet, 'availabilityZone');
        if (!zone) throw new CliError(`EC2 did not report the zone of ${id}.`);
        return zone;
      });
    },
  };
}
