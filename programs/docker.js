#!/usr/bin/env node
// Containers as machines: a program for `provider: cloud`, to try it out and to copy for other clouds. docs/guides/clouds.md has the protocol.
//
// The engine is the one that `docker ps` asks. The image needs systemd, cloud-init, an ssh server, sudo and Docker.
//   machine: {image: NAME, options: [--privileged]}   options are those of `docker create`
import { spawn } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { json, text } from 'node:stream/consumers';

// The machine's own folders get the modes of those that are copied there.
process.umask(0o022);

/** Where cloud-init looks for what a cloud tells a new machine. */
const SEED = 'var/lib/cloud/seed/nocloud';

class PluginError extends Error {
  constructor(kind, message) {
    super(message);
    this.kind = kind;
  }
}

/** Runs docker. Throws what it says when it fails. */
async function docker(...args) {
  const child = spawn('docker', args, { stdio: ['ignore', 'pipe', 'pipe'] });
  const ended = new Promise((resolve, reject) => {
    child.once('error', ({ message }) => reject(new PluginError('refused', `cannot run docker: ${message}`)));
    child.once('close', resolve);
  });
  const [out, said, code] = await Promise.all([text(child.stdout), text(child.stderr), ended]);
  if (code === 0) return out;
  throw new PluginError(
    /(cannot|failed to) connect|error during connect/i.test(said) ? 'busy' : 'refused',
    said.trim(),
  );
}

/** Null: there is no such container. */
async function inspect(name) {
  try {
    return JSON.parse(await docker('container', 'inspect', name))[0];
  } catch (error) {
    if (/No such container/i.test(error.message)) return null;
    throw error;
  }
}

const isOf = (owner, { Config }) => Config.Labels['skep-owner'] === owner;

/** A container that was made and never started lacks what cloud-init would tell it. */
const STATES = { created: 'failed', dead: 'failed', exited: 'stopped', removing: 'deleting' };

const machineOf = ({ Id, Name, Created, State, Config, NetworkSettings }) => ({
  id: Id,
  name: Name.slice(1),
  state: STATES[State.Status] ?? 'running',
  address: Object.values(NetworkSettings.Networks).find(({ IPAddress }) => IPAddress)?.IPAddress,
  createdAt: Created,
  tags: Config.Labels,
});

/** Whether this owner has a machine of this name. Refuses when another container has the name. */
async function hasOurs(owner, name) {
  const there = await inspect(name);
  if (there && !isOf(owner, there)) throw new PluginError('refused', `the container name ${name} is already in use`);
  return there !== null;
}

const DO = {
  /** Every machine with the tag skep-owner, whoever the owner is. */
  async list() {
    const account = (await docker('info', '--format', '{{.ID}}')).trim();
    const ids = (await docker('ps', '-aq', '--no-trunc', '--filter', 'label=skep-owner')).split('\n').filter(Boolean);
    const found = await Promise.all(ids.map(inspect));
    return { account, machines: found.filter(Boolean).map(machineOf) };
  },

  async create({ owner, settings, machine }) {
    const { name, userData, tags } = machine;
    if (typeof settings.image !== 'string') throw new PluginError('refused', 'spec.cloud.machine.image is missing');
    if (await hasOurs(owner, name)) return {};
    const labels = Object.entries(tags).map(([key, value]) => `--label=${key}=${value}`);
    const options = [`--name=${name}`, `--hostname=${name}`, ...labels, ...(settings.options ?? [])];
    const made = await docker('create', ...options, settings.image).catch(async (error) => {
      // Somebody else asked for the same machine at the same time. Docker takes its name a moment before it knows the container.
      const isTaken = /already in use/.test(error.message);
      if (isTaken && (await hasOurs(owner, name))) return null;
      throw new PluginError(isTaken ? 'busy' : error.kind, `${settings.image}: ${error.message}`);
    });
    if (made === null) return {};
    const id = made.trim();
    const folder = mkdtempSync(join(tmpdir(), 'skep-machine-'));
    try {
      mkdirSync(join(folder, SEED), { recursive: true });
      writeFileSync(join(folder, SEED, 'user-data'), userData, { mode: 0o600 }); // it has a private key
      writeFileSync(join(folder, SEED, 'meta-data'), `instance-id: ${name}\nlocal-hostname: ${name}\n`);
      await docker('cp', join(folder, 'var'), `${id}:/`);
    } finally {
      rmSync(folder, { recursive: true });
    }
    await docker('start', id);
    return { id };
  },

  /** Removes this container with its disk. A success also if it is gone. */
  async delete({ owner, machine: { id } }) {
    const there = await inspect(id);
    if (there === null) return {};
    if (!isOf(owner, there)) throw new PluginError('refused', 'it belongs to another owner');
    await docker('rm', '--force', '--volumes', id).catch((error) => {
      if (!/No such container|already in progress/i.test(error.message)) throw error;
    });
    return {};
  },

  /** Switches a stopped machine on. */
  async start({ owner, machine: { id } }) {
    const there = await inspect(id);
    if (there === null || !isOf(owner, there))
      throw new PluginError('refused', 'no such machine belongs to this owner');
    await docker('start', id);
    return {};
  },
};

async function answer(request) {
  if (request.v !== 1 || !Object.hasOwn(DO, request.do))
    return { error: { kind: 'unsupported', message: `unknown request (supported: ${Object.keys(DO).join(', ')})` } };
  try {
    return await DO[request.do](request);
  } catch (error) {
    if (error instanceof PluginError) return { error: { kind: error.kind, message: error.message } };
    throw error;
  }
}

process.stdout.write(`${JSON.stringify(await answer(await json(process.stdin)))}\n`);
