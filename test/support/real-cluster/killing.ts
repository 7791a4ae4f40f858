import { expect } from 'vitest';
import type { RealEngine } from '../engine/real-engine.ts';
import { startController, type Workspace } from './controller-process.ts';

/** Runs controllers that die at the armed points, one after the other, until `done` holds; what was hit leaves `left`. */
export async function killing(
  workspace: Workspace,
  engine: RealEngine,
  left: Set<string>,
  done: () => Promise<unknown>,
): Promise<void> {
  const reached = done().then(() => 'done' as const);
  for (;;) {
    const armed = [...left].map((name) => `${name}@1`).join(',');
    const controller = startController(
      workspace,
      engine.dockerHost,
      armed === '' ? {} : { SKEP_TEST_FAILPOINTS: armed },
    );
    const end = await Promise.race([controller.ended, reached]).catch(async (error) => {
      await controller.kill();
      throw new Error(`${error}\n${controller.log().slice(-3_000)}`);
    });
    if (end === 'done') {
      const code = await controller.stop();
      const late = /failpoint (\S+)/.exec(controller.log())?.[1];
      if (late) left.delete(late);
      else expect(code, controller.log().slice(-2_000)).toBe(0);
      return;
    }
    expect(end, controller.log().slice(-2_000)).toBe('SIGKILL');
    const hit = /failpoint (\S+)/.exec(controller.log())?.[1];
    if (!hit) throw new Error(`it died and did not say where\n${controller.log().slice(-2_000)}`);
    left.delete(hit);
  }
}
