import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { creation, deletion, type TofuModule } from '../../support/cloud/tofu-module.ts';

/** What both a real OpenTofu and its tapes show of the program `tofu`. */
export function tellOfTofu(lay: (tape: string) => TofuModule): void {
  const listed = async (module: TofuModule) =>
    ((await module.ask({ do: 'list' })) as { machines: readonly { id: string; name: string }[] }).machines;

  it('creates and lists machines, and deletes only the requested one', async () => {
    const module = lay('life');
    expect(await listed(module)).toEqual([]);
    const { id } = (await module.ask(creation('one'))) as { id: string };
    await module.ask(creation('two'));
    expect(await listed(module)).toEqual(
      expect.arrayContaining([
        expect.objectContaining({ id, name: 'one', state: 'running', address: expect.stringMatching(/^[\d.]+$/) }),
        expect.objectContaining({ name: 'two', tags: expect.objectContaining({ 'skep-owner': 'me' }) }),
      ]),
    );
    expect(await module.ask(creation('one'))).toEqual({ id });
    expect(await module.byHand('plan', '-no-color')).not.toContain('will be');
    expect(await module.ask(deletion('one', id))).toEqual({});
    expect(await module.ask(deletion('one', id))).toEqual({});
    const [left, ...more] = await listed(module);
    expect([left?.name, more]).toEqual(['two', []]);
    await module.ask(deletion('two', left?.id as string));
  });

  it('imports a machine that an interrupted run left out of the state', async () => {
    const module = lay('interrupted');
    const { id } = (await module.ask(creation('one'))) as { id: string };
    await module.byHand('state', 'rm', 'docker_container.machine["one"]');
    expect(await listed(module)).toEqual([expect.objectContaining({ id, address: expect.anything() })]);
    expect(await module.ask(creation('one'))).toEqual({ id });
    await module.byHand('state', 'rm', 'docker_container.machine["one"]');
    expect(await module.ask(deletion('one', id))).toEqual({});
    expect(await listed(module)).toEqual([]);
  });

  it('keeps a machine that OpenTofu would replace', async () => {
    const module = lay('tainted');
    const { id } = (await module.ask(creation('one'))) as { id: string };
    await module.byHand('taint', 'docker_container.machine["one"]');
    await module.ask(creation('two'));
    const machines = await listed(module);
    expect(machines.find(({ name }) => name === 'one')?.id).toBe(id);
    for (const each of machines) await module.ask(deletion(each.name, each.id));
  });

  it('refuses a plan that replaces another machine', async () => {
    const module = lay('replaced');
    const { id } = (await module.ask(creation('one'))) as { id: string };
    module.edit('ignore_changes = all', '');
    module.edit('hostname = each.key', 'hostname = "changed"');
    const message = expect.stringContaining('would replace docker_container.machine["one"]');
    expect(await module.ask(creation('two'))).toEqual({ error: { kind: 'refused', message } });
    expect(await listed(module)).toEqual([expect.objectContaining({ id, name: 'one' })]);
    await module.ask(deletion('one', id));
  });

  it('leaves the replacement of shared resources to an operator', async () => {
    const module = lay('shared');
    module.edit('data "docker', 'resource "docker_volume" "shared" {\n  name = "before"\n}\n\ndata "docker');
    const { id } = (await module.ask(creation('one'))) as { id: string };
    module.edit('"before"', '"after"');
    const message = expect.stringMatching(/would replace docker_volume.shared: review the plan of "tofu apply"/);
    expect(await module.ask(creation('two'))).toEqual({ error: { kind: 'refused', message } });
    await module.byHand('apply', '-auto-approve');
    expect(await module.ask(creation('two'))).toEqual({ id: expect.any(String) });
    expect(await listed(module)).toHaveLength(2);
    expect(await module.ask(deletion('one', id))).toEqual({});
    await module.byHand('destroy', '-auto-approve');
    expect(await listed(module)).toEqual([]);
  });

  it('reports invalid machine settings', async () => {
    const module = lay('settings');
    const message = expect.stringMatching(/attribute "image" is required/);
    expect(await module.ask({ ...creation('one'), settings: {} })).toEqual({ error: { kind: 'refused', message } });
    const wrong = await module.ask({ ...creation('one'), settings: { image: 'No Image' } });
    expect(wrong).toEqual({ error: { kind: 'refused', message: expect.stringContaining('No Image') } });
    expect(await listed(module)).toEqual([]);
  });

  it("does not delete another owner's machine", async () => {
    const module = lay('owners');
    const { id } = (await module.ask(creation('one'))) as { id: string };
    const message = 'it belongs to another owner';
    expect(await module.ask({ ...deletion('one', id), owner: 'you' })).toEqual({ error: { kind: 'refused', message } });
    expect(await module.ask({ ...creation('one'), owner: 'you' })).toMatchObject({ error: { kind: 'refused' } });
    await module.ask(deletion('one', id));
  });
}

/** What they show on a cloud that accepts machines and then does not make them. */
export function tellOfSoldOut(lay: (tape: string, module: string) => TofuModule): void {
  it('reports why a creation failed, creates the machine elsewhere, and deletes it on the second attempt', async () => {
    const module = lay('sold-out', 'sold-out.tf');
    writeFileSync(join(module.folder, 'full'), 'a\n');
    const full = { error: { kind: 'full', message: expect.stringContaining('sold out in a') } };
    expect(await module.ask(creation('one', 'a'))).toEqual(full);
    expect(await module.ask(creation('one', 'a'))).toEqual(full);
    const { id } = (await module.ask(creation('one', 'b'))) as { id: string };
    const { machines } = (await module.ask({ do: 'list' })) as { machines: readonly object[] };
    expect(machines).toEqual([expect.objectContaining({ id, name: 'one', zone: 'b' })]);
    // As when the machine has moved to another host.
    writeFileSync(join(module.folder, 'stuck'), '');
    expect(await module.ask(deletion('one', id))).toEqual({});
    expect(await module.byHand('state', 'list')).toBe('');
  });

  it('recreates a machine that an interrupted run had started, and deletes one that was never listed', async () => {
    const module = lay('begun', 'sold-out.tf');
    writeFileSync(join(module.folder, 'full'), '');
    const { id } = (await module.ask(creation('one', 'a'))) as { id: string };
    // As after a signal in the middle of its provisioner.
    rmSync(join(module.folder, 'cloud', `${id}.json`), { force: true });
    await module.byHand('taint', 'terraform_data.machine["one"]');
    const again = (await module.ask(creation('one', 'a'))) as { id: string };
    expect(again.id).not.toBe(id);
    rmSync(join(module.folder, 'cloud', `${again.id}.json`), { force: true });
    expect(await module.ask(creation('one', 'a'))).toEqual(again); // the list may be late
    expect(await module.ask({ do: 'end', cluster: 'prod' })).toEqual({});
    expect(await module.byHand('state', 'list')).toBe('');
  });
}
