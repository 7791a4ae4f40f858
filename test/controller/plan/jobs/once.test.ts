import fc from 'fast-check';
import { expect, it } from 'vitest';
import { seededRandom } from '../../../../src/base/random.ts';
import { fail, type Result } from '../../../../src/base/result.ts';
import type { Problem } from '../../../../src/model/problem.ts';
import type { Provider } from '../../../../src/providers/provider.ts';
import { aClusterWithJob } from './support/a-cluster-with-job.ts';

const HOUR_MS = 3_600_000;
const FROM = Date.parse('2026-12-01T12:00:00Z');
const LOST: Result<never, Problem> = fail({ kind: 'unreachable', what: 'it', detail: 'timed out' });

it('no job run starts twice or too late, despite lost responses, refused requests and downtime', async () => {
  await fc.assert(
    fc.asyncProperty(fc.integer({ min: 1, max: 1e6 }), async (seed) => {
      const { next: random } = seededRandom(seed);
      /** A request gets lost on its way, or its answer does. */
      const rarely = async <T>(act: () => Promise<Result<T, Problem>>): Promise<Result<T, Problem>> => {
        const luck = random();
        if (luck < 0.15) return LOST;
        const answer = await act();
        return luck < 0.3 ? LOST : answer;
      };
      const begun: string[] = [];
      const over = (world: Provider): Provider => ({
        ...world,
        records: { ...world.records, swap: (...args) => rarely(() => world.records.swap(...args)) },
        swarm: {
          ...world.swarm,
          runJob: (ref, via, service, run, signal) =>
            rarely(async () => {
              const answer = await world.swarm.runJob(ref, via, service, run, signal);
              if (answer.ok) begun.push(run.due);
              return answer;
            }),
        },
      });
      const labels = { 'skep.schedule': '0 * * * *' };
      const { until, clock, starts, setClock } = await aClusterWithJob('2026-12-01T12:00:00Z', { labels, over });
      await until('2026-12-01T12:30:00Z');
      for (let hour = 1; hour < 24; hour++) {
        if (random() < 0.3) await clock.step(random() * 2 * HOUR_MS);
        if (random() < 0.2) setClock((random() - 0.5) * 60_000);
        await until(new Date(Math.max(clock.now(), FROM + hour * HOUR_MS + 30 * 60_000)).toISOString());
      }
      expect(begun.length).toBeGreaterThan(8);
      expect(new Set(begun).size, begun.join(' ')).toBe(begun.length);
      expect(starts).toHaveLength(begun.length);
    }),
    { numRuns: 4 },
  );
});
