import { z } from 'zod';

/** EC2 settings for a pool's machines. */

const DISK_TYPES = ['gp3', 'gp2'] as const;

/** An instance family and a size, e.g. `t3.medium`, `u-6tb1.56xlarge`. */
const instanceType = z
  .string()
  .regex(/^[a-z][a-z0-9-]*\.[a-z0-9-]+$/, 'an instance type such as t3.medium')
  .meta({ examples: ['t3.medium'] })
  .default('t3.medium')
  .describe('EC2 instance type. A change replaces machines');
const disk = z
  .strictObject({
    sizeGiB: z
      .int()
      .min(8)
      .max(16_384)
      .default(20)
      .describe("Size of a machine's only disk. A change replaces machines"),
    type: z.enum(DISK_TYPES).default('gp3').describe('EBS volume type; always encrypted. A change replaces machines'),
  })
  .prefault({})
  .describe("A machine's disk");

export const managerMachineSchema = z.strictObject({ instanceType, disk });
export const workerMachineSchema = z.strictObject({
  instanceType,
  disk,
  spot: z.boolean().default(false).describe('true: Spot Instances, which AWS may reclaim. A change replaces machines'),
});
