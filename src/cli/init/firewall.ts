import { confirm } from '../../base/confirm.ts';
import { CliError } from '../../base/exit.ts';
import { ON_SERVER } from '../../model/commands.ts';
import { crossesPublicNetwork } from '../../model/exposure/swarm-exposure.ts';
import { isPublic } from '../../model/hosts/public-address.ts';
import { blockedAddresses, checkFirewalls } from '../../operations/init/firewall-rules.ts';
import type { InitRun } from '../../operations/init/steps.ts';
import { print } from '../command.ts';
import type { CliContext } from '../context.ts';
import type { OpenServers } from '../install/open-servers.ts';

/** Docker listens on all addresses, so a private swarm network does not close these ports on a public one. */
const hasPublicAddress = ({ plan }: InitRun): boolean =>
  [...plan.addresses, ...plan.servers.flatMap(({ addresses }) => addresses)].some(isPublic);

/** Behind NAT, a server has only private addresses, but sees the SSH connection come from a public one. */
const isReachedFromInternet = ({ plan }: InitRun): boolean =>
  plan.servers.some(({ clientAddress }) => clientAddress && isPublic(clientAddress));

const dataPathPortOf = ({ facts }: InitRun): number => facts.manager.dataPathPort ?? 4789;

/** Empty for a single server that only a private network reaches. */
function firewallAdvice(run: InitRun): readonly string[] {
  const { addresses } = run.plan;
  if (addresses.length === 1 && !hasPublicAddress(run) && !isReachedFromInternet(run)) return [];
  const port = dataPathPortOf(run);
  return [
    ...(addresses.length > 1
      ? [`The servers must reach each other on TCP 2377, TCP and UDP 7946, and UDP ${port}.`]
      : []),
    `UDP ${port} is unauthenticated: whoever reaches it can send packets to your containers. skep changes no firewall. To open the swarm's ports to its servers and to nobody else, run as root on each of them:`,
    `  ${ON_SERVER.limitSwarmPorts(addresses, port)}`,
  ];
}

const changesNodes = ({ plan }: InitRun): boolean => plan.isAdopting || plan.isPushing;

/** Why the operator must confirm the firewall separately. Null if that is not needed. */
function reasonToConfirm(run: InitRun): string | null {
  if (!changesNodes(run)) return null;
  if (run.plan.addresses.some(isPublic)) return 'The swarm will use public addresses';
  const { servers, addresses, isAdopting } = run.plan;
  const isBlocked = servers.some((server) => blockedAddresses(server, addresses).length > 0);
  return isBlocked || (!isAdopting && hasPublicAddress(run)) ? 'The new servers cannot join past older rules' : null;
}

/** The advice for the plan, unless a separate question shows it. */
export const firewallAdviceInPlan = (run: InitRun): readonly string[] =>
  changesNodes(run) && reasonToConfirm(run) === null ? firewallAdvice(run) : [];

/** Comes before any change, also because a firewall from an earlier run must admit the new servers. */
export async function confirmFirewall(run: InitRun, isAccepted: boolean, context: CliContext): Promise<void> {
  const reason = reasonToConfirm(run);
  if (reason === null) return;
  print(context, firewallAdvice(run));
  if (isAccepted) return;
  const question = `${reason}. Type yes once you have run that command, or limited the ports in your provider's firewall`;
  const answer = await confirm(context, question, 'yes');
  if (answer === 'confirmed') return;
  throw new CliError(`Nothing was changed.${answer === 'no-terminal' ? ' In a script, pass --public-network.' : ''}`);
}

/** The result of reading the rules on every server, with the command if it is still needed. */
export async function describeFirewalls(run: InitRun, opened: OpenServers): Promise<readonly string[]> {
  const advice = firewallAdvice(run);
  if (advice.length === 0) return [];
  const problems = await checkFirewalls(opened, run.plan.addresses, dataPathPortOf(run));
  if (problems.length === 0)
    return ["✓ The firewall rules on every server admit only the swarm's servers to its ports."];
  return [
    "The firewall check did not pass. skep sees only the rules of its own command, and not a provider's firewall:",
    ...problems.map((problem) => `  ${problem}`),
    ...advice,
  ];
}

/** For the plan of a run after which servers exchange traffic over public addresses. */
export function cleartextWarning(run: InitRun): readonly string[] {
  const { addresses, servers, addressPools } = run.plan;
  if (!changesNodes(run) || !crossesPublicNetwork(addresses)) return [];
  const [{ name, address, addresses: own }] = servers;
  const hasUnusedNetwork = addressPools === null && isPublic(address) && !own.every(isPublic);
  return [
    'Warning: traffic between the servers is unencrypted, and uses public addresses. That includes database queries, and the requests that the proxy has decrypted. A firewall does not change this: see docs/guides/more-servers.md#protect-the-traffic-between-servers.',
    ...(hasUnusedNetwork
      ? [
          `A private network does not help here, because ${name} cannot change the address with which it entered the swarm.`,
        ]
      : []),
  ];
}
