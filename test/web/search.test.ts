import { describe, expect, it } from 'vitest';
import type { StatusFile } from '../../src/model/status/status.ts';
import { aNode, aStatus } from '../cli/support/status-builder.ts';
import { textOf } from './support/service-harness.ts';
import { createWebHarness, type WebHarness } from './support/web-harness.ts';

const SERVICES = [
  { name: 'shop_web', image: 'registry.example.com/shop:2.1', running: 2, declared: 2 },
  { name: 'shop_db', image: 'postgres:16', running: 1, declared: 1 },
];
const shop = (): StatusFile =>
  aStatus(
    'shop',
    {
      services: SERVICES,
      nodes: [
        aNode('shop-web-a1a1', { tasks: 2, services: { shop_web: 2 }, free: { cpus: 1.5, memoryMiB: 3_072 } }),
        aNode('shop-web-b2b2', { tasks: 1, services: { shop_db: 1 }, address: '10.0.0.7' }),
      ],
    },
    { labels: { env: 'production', team: 'shop' } },
  );

async function aFleet(): Promise<WebHarness> {
  const harness = await createWebHarness();
  await harness.show(aStatus('blog', {}, { labels: { env: 'staging' } }), shop());
  return harness;
}

/** Clusters that a page lists. */
const listed = (page: string): readonly string[] =>
  ['blog', 'shop'].filter((name) => page.includes(`href="clusters/${name}"`));

describe('the fleet filter', () => {
  it.each([
    ['shop-web-a1', ['shop']],
    ['env=staging', ['blog']],
    ['postgres', ['shop']],
    ['image:postgres:16', ['shop']],
    ['service:shop_web', ['shop']],
    ['label:env=production', ['shop']],
    ['node:postgres', []],
    ['env=production postgres', ['shop']],
    ['env=staging postgres', []],
    ['READY', ['blog', 'shop']],
    ['everything is as declared', ['blog', 'shop']],
  ])('%s finds %j', async (filter, names) => {
    const harness = await aFleet();
    expect(listed(await harness.text(`/?q=${encodeURIComponent(filter)}`))).toEqual(names);
  });

  it('shows what matched, with a link to the matching nodes', async () => {
    const harness = await aFleet();
    const page = await harness.text('/?q=postgres');
    expect(page).toContain('image <a href="clusters/shop?q=image%3Apostgres%3A16">postgres:16</a>');
    const nodes = await harness.text('/clusters/shop?q=image%3Apostgres%3A16');
    expect(nodes).toContain('id="node-shop-web-b2b2"');
    expect(nodes).not.toContain('id="node-shop-web-a1a1"');
  });

  it('picks up changes, and drops deleted clusters', async () => {
    const harness = await aFleet();
    expect(listed(await harness.text('/?q=redis'))).toEqual([]);
    await harness.show(aStatus('blog', { services: [{ name: 'cache', image: 'redis:7', running: 1, declared: 1 }] }));
    expect(listed(await harness.text('/?q=redis'))).toEqual(['blog']);
    expect(listed(await harness.text('/?q=postgres'))).toEqual([]);
  });

  it('stays in the URL when a phase is selected, and preserves the phase when it changes', async () => {
    const harness = await aFleet();
    const page = await harness.text('/?q=postgres&phase=Ready');
    expect(page).toContain('<input type="hidden" name="phase" value="Ready"/>');
    expect(page).toContain('href="?q=postgres"');
  });
});

describe('the cluster page', () => {
  it("shows each node's tasks, engine, address and capacity", async () => {
    const harness = await aFleet();
    const page = await harness.text('/clusters/shop');
    expect(textOf(page)).toContain('Ready shop-web-a1a1 2 web 172.30.0.9 28.5.2 1.5 CPUs, 3 GiB');
    expect(page).toContain('href="clusters/shop?q=node%3Ashop-web-a1a1"');
    expect(page).toContain('href="./?q=label%3Aenv%3Dproduction"');
  });

  it('filters its nodes, also by address, and reports when none matches', async () => {
    const harness = await aFleet();
    expect(await harness.text('/clusters/shop?q=10.0.0.7')).toContain('1 node with “10.0.0.7”');
    expect(await harness.text('/clusters/shop?q=%3Cb%3E')).toContain('No node matches “&lt;b&gt;”');
  });
});
