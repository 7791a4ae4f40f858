import process from 'node:process';
import { OutboundHttpsAgent } from '../../base/http/agent.ts';

interface Timeouts {
  readonly connectMs?: number;
  readonly requestMs: number;
}

/** The SSO portal may be in another region than the client that needs the credentials. */
const CREDENTIALS_TIMEOUT_MS = 10_000;

/** Without `throwOnRequestTimeout`, a timeout only logs a warning. The AWS CLI reads `AWS_CA_BUNDLE`, but the SDK does not. */
const requestHandler = ({ connectMs, requestMs }: Timeouts) => ({
  ...(connectMs !== undefined && { connectionTimeout: connectMs }),
  requestTimeout: requestMs,
  throwOnRequestTimeout: true,
  httpsAgent: new OutboundHttpsAgent(process.env.AWS_CA_BUNDLE),
});

/** HTTP options for the default credential chain, whose SSO clients inherit none. */
export const credentialOptions = () => ({
  clientConfig: { requestHandler: requestHandler({ requestMs: CREDENTIALS_TIMEOUT_MS }) },
});

/** HTTP options for an SDK client, which passes all its options on to its default credential chain. */
export const httpOptions = (timeouts: Timeouts) => ({
  requestHandler: requestHandler(timeouts),
  ...credentialOptions(),
});
