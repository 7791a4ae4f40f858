import { rename } from 'node:fs/promises';
import { join } from 'node:path';
import { ok } from '../../../../src/base/result.ts';
import { runCli } from '../../../../src/cli/run-cli.ts';
import { desiredFrom, parseStackFile } from '../../../../src/compose/stack-file.ts';
import { createStacks } from '../../../../src/controller/stacks/stacks.ts';
import type { StackDeclaration } from '../../../../src/model/cluster-spec/stacks-schema.ts';
import type { ServiceAccess } from '../../../../src/operations/services/access.ts';
import type { Services } from '../../../../src/providers/services.ts';
import { createCliHarness } from '../../../cli/support/cli-context.ts';
import { specOf } from '../../../cli/support/compose-project.ts';
import { aController, put } from '../../../cli/support/status-builder.ts';
import { renderedProject } from '../../../compose/support/rendered-project.ts';
import { createSimulatedController } from '../../../support/planner/simulated-controller.ts';

/** A compose service whose tasks fail in a simulated swarm. */
export const failing = (kind: string, deploy: object = {}) => ({
  image: 'web:2',
  deploy: { labels: { 'skep.simulated': kind }, ...deploy },
});

/** A simulated cluster `demo` with the stack `shop`, in virtual time. The volume `data` is declared. */
export async function aStackCluster(
  wrap: (services: Services) => Services = (services) => services,
  stack: object = {},
) {
  let text = '';
  /** The other files of a project with `format: Compose`. */
  const files: Record<string, string> = {};
  const renderer = {
    async render(_key: string, entry: StackDeclaration) {
      if (entry.format === 'Compose') return renderedProject(entry, { 'shop.yaml': text, ...files });
      const file = parseStackFile(text);
      const written = Object.fromEntries(
        Object.entries(JSON.parse(text).services).map(([key, value]) => [key, [value]]),
      );
      return ok({
        file,
        written,
        desired: desiredFrom('shop', file, written as never),
        notices: [],
        values: {},
      } as never);
    },
    changed: async () => [],
    forget() {},
  };
  const sim = createSimulatedController();
  const { clock, provider } = sim;
  sim.ports.writer = '0.9';
  const newStacks = () => createStacks({ specs: '/', env: {}, run: () => Promise.reject(new Error()), renderer });
  /** Forgets what a controller knows only in memory. */
  const restartController = () => void Object.assign(sim.ports, { stacks: newStacks() });
  restartController();
  sim.declare({
    workers: { web: 2 },
    spec: { stacks: [{ name: 'shop', compose: ['shop.yaml'], timeout: '20s', ...stack }] },
  });
  const services = wrap(provider.services as Services);

  async function reconcileFor(ms: number, stepMs = 2_000): Promise<void> {
    const pass = sim.whenDue();
    for (const end = clock.now() + ms; clock.now() < end; await clock.step(stepMs)) {
      await pass();
      await clock.settle();
    }
  }

  /** Advances virtual time until `work` settles. */
  async function during<T>(work: Promise<T>, { reconcile = true } = {}): Promise<T> {
    let isSettled = false;
    const settled = work.finally(() => {
      isSettled = true;
    });
    settled.catch(() => {});
    for (await clock.settle(); !isSettled; await clock.settle())
      await (reconcile ? reconcileFor(500, 500) : clock.step(500));
    return settled;
  }

  return {
    sim,
    clock,
    during,
    restartController,
    files,
    reconcileFor,
    signal: new AbortController().signal,
    status: () => sim.status().status,
    access: (): ServiceAccess => ({ services, file: sim.status(), clock }),
    async deploy(declared: object, ms = 40_000, sections: object = {}): Promise<void> {
      text = JSON.stringify({ services: declared, volumes: { data: {} }, ...sections });
      await reconcileFor(ms);
    },
    async service(name: string) {
      const found = (await sim.world()).swarm?.services.find((service) => service.name === name);
      if (!found) throw new Error(`no service ${name}`);
      return found;
    },
    /** Runs a command line against the current status. */
    async skep(...argv: readonly string[]) {
      const harness = await createCliHarness({ provider: async () => ({ ...provider, services }), clock });
      // Without the spec, these commands cannot know the stack's secrets, and omit the output of its tasks.
      if (/^(explain|restart)$/.test(argv[0] ?? ''))
        await put(
          harness.dir,
          'clusters/demo.yaml',
          `${specOf('demo')}  stacks: [{name: shop, compose: [shop.yaml]}]\n`,
        );
      await put(harness.dir, 'status/.next', sim.status());
      await rename(join(harness.dir, 'status/.next'), join(harness.dir, 'status/demo.json'));
      await put(harness.dir, 'status/_controller.json', aController({ beatAt: new Date(clock.now()).toISOString() }));
      const code = await during(runCli(argv, { ...harness.context, env: { COLUMNS: '200' } }));
      return { code, stdout: harness.stdout.text(), stderr: harness.stderr.text() };
    },
  };
}
