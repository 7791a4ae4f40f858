import { X509Certificate } from 'node:crypto';
import { type RealEngine, SERVICE_IMAGE } from '../support/engine/real-engine.ts';
import type { OutsideActs } from './subject.ts';

const ADDRESS = '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}';
const NODE_CERTIFICATE = '/var/lib/docker/swarm/certificates/swarm-node.crt';

const inHostMode = (port: number): string => `mode=host,target=8080,published=${port}`;

/** What nature and people do to the nodes on an engine. */
export function realActs(engine: RealEngine): OutsideActs {
  return {
    killMachine: async (_, machine) => void (await engine.docker('kill', machine)),
    async harmMachine({ cluster }, machine, how) {
      if (how === 'frozen') {
        await engine.docker('pause', machine);
        return async () => void (await engine.docker('unpause', machine));
      }
      const address = await engine.docker('inspect', '-f', ADDRESS, machine);
      await engine.docker('network', 'disconnect', `skep-${cluster}`, machine);
      return async () => void (await engine.docker('network', 'connect', '--ip', address, `skep-${cluster}`, machine));
    },
    async certifiedRoleOf(_, machine) {
      const certificate = new X509Certificate(await engine.docker('exec', machine, 'cat', NODE_CERTIFICATE));
      return String(certificate.toLegacyObject().subject.OU);
    },
    async removeNetwork({ cluster }) {
      const network = `skep-${cluster}`;
      const names = await engine.docker('network', 'inspect', '-f', '{{range .Containers}}{{.Name}} {{end}}', network);
      for (const name of names.split(' ').filter(Boolean))
        await engine.docker('network', 'disconnect', '-f', network, name);
      await engine.docker('network', 'rm', network);
    },
    async deployService(_, via, { name, replicas }) {
      const options = ['--detach', '--no-resolve-image', '--update-order', 'start-first', '--stop-grace-period', '1s'];
      const spec = ['--name', name, '--replicas', String(replicas), '--label', 'team=ops', '--env', 'A=1'];
      await engine.inNode(via, 'service', 'create', ...options, ...spec, SERVICE_IMAGE, 'sleep', '100000');
    },
    async deployExitingService(_, via, name, exit) {
      const options = ['--detach', '--no-resolve-image', '--stop-grace-period', '1s', '--limit-memory', '64M'];
      const restart = ['--restart-condition', 'on-failure', '--restart-delay', '1h'];
      const interval = exit === 'failed health check' ? '200ms' : '1h';
      const check = ['--health-cmd', 'false', '--health-interval', interval];
      const script = { crash: 'exit 1', success: 'exit 0', 'failed health check': 'sleep 100000' }[exit];
      const spec = ['--name', name, '--label', 'com.docker.stack.namespace=exits', SERVICE_IMAGE, 'sh', '-c', script];
      await engine.inNode(via, 'service', 'create', ...options, ...restart, ...check, ...spec);
    },
    async deployJob(_, via, { name, isLabelled, state }) {
      const options = ['--detach', '--no-resolve-image', '--stop-grace-period', '1s', '--restart-condition', 'none'];
      const kind = isLabelled ? ['--label', 'skep.one-shot=true'] : ['--mode', 'replicated-job'];
      const script = { running: 'sleep 100000', complete: 'exit 0', failed: 'exit 1' }[state];
      const spec = ['--name', name, '--label', 'com.docker.stack.namespace=jobs', SERVICE_IMAGE, 'sh', '-c', script];
      await engine.inNode(via, 'service', 'create', ...options, ...kind, ...spec);
    },
    async deployPlainService(_, via, { name, isGlobal, hostPort }) {
      const options = ['--detach', '--no-resolve-image', '--stop-grace-period', '1s', '--name', name];
      const spec = [
        '--mode',
        isGlobal ? 'global' : 'replicated',
        ...(hostPort ? ['--publish', inHostMode(hostPort)] : []),
      ];
      await engine.inNode(via, 'service', 'create', ...options, ...spec, SERVICE_IMAGE, 'sleep', '100000');
    },
    async breakService(_, via, { name }, update) {
      const flags = {
        'command that exits': ['--args', 'sh -c "exit 1"'],
        'missing mount': ['--mount-add', 'type=bind,source=/no/such/directory,target=/data'],
        'unmet constraint': ['--constraint-add', 'node.labels.teir==web'],
        'used host port': ['--publish-add', inHostMode(9000)],
      }[update];
      await engine.inNode(via, 'service', 'update', '--detach', '--no-resolve-image', ...flags, name);
    },
    removeService: async (_, via, name) => void (await engine.inNode(via, 'service', 'rm', name)),
    specOf: async (_, via, name) =>
      JSON.parse(await engine.inNode(via, 'service', 'inspect', '--format', '{{json .Spec}}', name)),
  };
}
