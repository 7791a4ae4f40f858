import { OutboundHttpsAgent } from '../../base/http/agent.ts';

/** HTTP options for SDK clients. Without `throwOnRequestTimeout`, a timeout only logs a warning. */
export const requestHandler = ({
  connectMs,
  requestMs,
}: {
  readonly connectMs?: number;
  readonly requestMs: number;
}) => ({
  ...(connectMs !== undefined && { connectionTimeout: connectMs }),
  requestTimeout: requestMs,
  throwOnRequestTimeout: true,
  httpsAgent: new OutboundHttpsAgent(),
});
