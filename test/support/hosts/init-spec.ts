import { parse } from 'yaml';
import { describeSwarm } from '../../../src/spec-files/describe-swarm.ts';
import { aMember, aSwarm, asManager } from '../planner/builders.ts';

/** The document that `skep init` writes for these servers, from the same generator. */
export function anInitSpec(name: string, managers: readonly string[], workers: readonly string[] = []) {
  const members = [...managers, ...workers].map((hostname, i) =>
    aMember(hostname, { hostname, labels: {}, ...(managers.includes(hostname) && asManager(i === 0)) }),
  );
  const hosts = members.map(({ id, hostname }) => ({ node: id, ssh: hostname, error: null, newKey: null }));
  const ssh = { user: null, jump: null, config: null, identityFile: null };
  return parse(describeSwarm(name, { swarm: aSwarm({ members }), hosts, ssh, managedBy: null }));
}
