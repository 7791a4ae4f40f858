import { expect, it } from 'vitest';
import { creation, deletion, type TofuModule } from '../../support/cloud/tofu-module.ts';

type Listed = { readonly machines: readonly { readonly id: string; readonly name: string }[] };
/** Returns the id of the new machine. */
async function make(module: TofuModule, name: string, zone: string, settings: object): Promise<string> {
  const made = await module.ask({ ...creation(name, zone), settings });
  expect(made).toEqual({ id: expect.any(String) });
  return (made as { id: string }).id;
}
const list = async (module: TofuModule) => ((await module.ask({ do: 'list' })) as Listed).machines;

export function tellOfHetzner(lay: () => TofuModule, joinsOther: (id: string) => void): void {
  const settings = { type: 'cx23', image: 'debian-12' };

  it("hetzner lists a server with its address in skep's network, regardless of its other networks", async () => {
    const module = lay();
    const id = await make(module, 'one', 'fsn1', settings);
    const one = { id, name: 'one', zone: 'fsn1', state: 'running', private: expect.stringMatching(/^10\.0\./) };
    expect(await list(module)).toEqual([expect.objectContaining(one)]);
    joinsOther(id);
    expect(await list(module)).toEqual([expect.objectContaining(one)]);
    // With more or less than one network all others would have stood still.
    const two = await make(module, 'two', 'nbg1', settings);
    expect(await module.ask(deletion('one', id))).toEqual({});
    expect(await list(module)).toEqual([expect.objectContaining({ id: two, zone: 'nbg1' })]);
  });
}

export interface ProxmoxDeeds {
  loseHost(name: string): void;
  /** Brings it back. */
  findHost(name: string): void;
  /** As its high availability does. */
  move(id: string, host: string): void;
}

export function tellOfProxmox(lay: () => TofuModule, { loseHost, findHost, move }: ProxmoxDeeds): void {
  const settings = { template: 9_000, cores: 2, memory: 2_048 };

  it('proxmox lists the machines of a host that is down, and deletes one that has moved to another host', async () => {
    const module = lay();
    const id = await make(module, 'one', 'pve1', settings);
    const one = {
      id,
      name: 'one',
      zone: 'pve1',
      state: 'running',
      tags: { 'skep-owner': 'me', 'skep-cluster': 'prod' },
    };
    const isThere = expect.arrayContaining([expect.objectContaining(one)]);
    expect(await list(module)).toEqual(isThere);
    loseHost('pve1');
    expect(await list(module)).toEqual(isThere);
    findHost('pve1');
    move(id, 'pve2');
    expect(await list(module)).toEqual(expect.arrayContaining([expect.objectContaining({ ...one, zone: 'pve2' })]));
    expect(await module.ask(deletion('one', id))).toEqual({});
    expect((await list(module)).map(({ name }) => name)).not.toContain('one');
  });
}
