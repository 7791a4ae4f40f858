import { describe, expect, it } from 'vitest';
import { aReleaseCluster } from '../../controller/plan/stacks/release-cluster.ts';

const flat = (text: string): string => text.replace(/\n[│ ]*(?![│ ]*[├└])/g, ' ').replace(/ +/g, ' ');
const countIn = (text: string, part: string): number => flat(text).split(part).length - 1;

describe('a stack in skep status', () => {
  it('shows its hold once, with the cause, the advice and the confirmation on separate lines', async () => {
    const cluster = await aReleaseCluster({ format: 'Compose' });
    const db = (volume: string) => ({ db: { image: 'postgres:17', volumes: [`${volume}:/var/lib/postgresql/data`] } });
    await cluster.deploy(db('data'));
    await cluster.deploy(db('other'), 20_000, { volumes: { other: {} } });
    const { dataHold, change } = cluster.stack() ?? {};
    const { stdout } = await cluster.skep('status', 'demo');
    const [problem = '', advice = ''] = [dataHold?.problems[0], dataHold?.advice[0]];
    expect([problem, advice, `--change ${change}`].map((part) => countIn(stdout, part))).toEqual([1, 1, 1]);
    expect(flat(stdout)).toContain(`─ why: ${problem}\n`);
    expect(flat(stdout)).toContain(`─ to resolve: ${advice}\n`);
  });

  it('shows the first three warnings about its files whatever their words, and skep explain lists them all', async () => {
    const cluster = await aReleaseCluster({ format: 'Compose' });
    await cluster.deploy({
      web: { image: 'web:1', security_opt: ['no-new-privileges'], cpu_shares: 512 },
      keycloak: { image: 'keycloak:1', cpuset: '0', oom_kill_disable: true, mem_swappiness: 1 },
      db: { image: 'postgres:17', volumes: ['data:/var/lib/postgresql'] },
    });
    const notices = cluster.stack()?.notices ?? [];
    const [status, explanation] = [await cluster.skep('status', 'demo'), await cluster.skep('explain', 'demo')];
    const folded = notices.filter((notice) => /^\S+:\d/.test(notice)).slice(3);
    expect(folded.length, notices.join('\n')).toBeGreaterThan(0);
    expect(notices.filter((notice) => countIn(status.stdout, notice) === 0)).toEqual(folded);
    expect(status.stdout).toMatch(new RegExp(`${folded.length} more warnings? about its files: see skep explain demo`));
    expect(notices.filter((notice) => countIn(explanation.stdout, notice) === 0)).toEqual([]);
  });
});
