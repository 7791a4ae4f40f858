import { CliError } from '../base/exit.ts';
import type { RegionClient } from '../local-aws/client/region.ts';

/** The access key that commands send to the emulator. It is not valid on AWS. */
export const ACCESS_KEY = 'skep';

/** Creates a client for a region's CloudFormation API, and for the one Auto Scaling action that commands use. */
export const cloudFormationCaller =
  (send: (request: RequestInit) => Promise<Response>, region: string): RegionClient['call'] =>
  async (action, input) => {
    const service = action === 'DescribeAutoScalingGroups' ? 'autoscaling' : 'cloudformation';
    const scope = `${ACCESS_KEY}/20260101/${region}/${service}/aws4_request`;
    const headers = { authorization: `Credential=${scope}`, 'x-amz-target': `${service}.${action}` };
    const response = await send({ method: 'POST', headers, body: JSON.stringify(input) });
    const text = await response.text();
    if (response.status >= 500) throw new CliError(`internal skep error in ${action}: ${text}`);
    const body = JSON.parse(text);
    if (response.ok) return body;
    throw Object.assign(new CliError(body.message), { name: body.__type });
  };
