import { setTimeout as sleep } from 'node:timers/promises';
import type { SwarmApi } from '../engine/swarm-api.ts';

/** Fewest running tasks of a service, asked five times a second. */
export function countLeast(api: SwarmApi, name: string): { stop(): Promise<number> } {
  let [least, isOver] = [Infinity, false];
  const counting = (async () => {
    while (!isOver) {
      const filters = encodeURIComponent(JSON.stringify({ service: [name] }));
      const tasks = await api
        .ask<readonly { Status: { State: string } }[]>(`/tasks?filters=${filters}`)
        .catch(() => null); // no manager answers during an election
      if (tasks) least = Math.min(least, tasks.filter((t) => t.Status.State === 'running').length);
      await sleep(200);
    }
  })();
  return {
    async stop() {
      isOver = true;
      await counting;
      return least;
    },
  };
}
