import { isPublic } from '../../../model/hosts/public-address.ts';
import type { PluginMachine, PluginResponse } from '../program/protocol.ts';
import { isSecretName } from '../program/without-secrets.ts';
import { logIn } from './log-in.ts';
import { CheckFailed, CheckSkipped, type PluginSession, type TestMachine } from './session.ts';

/** The conformance checks for a plugin, in the order in which they run. */

/** The number of points during a create at which the plugin is killed. */
const KILL_POINTS = 10;
/** The grace period that skep gives a plugin after SIGTERM. */
const GRACE_MS = 30_000;

export interface Check {
  /** The expected behavior, in the third person. */
  readonly description: string;
  /** Throws if the check fails. */
  run(session: PluginSession, signal: AbortSignal, testMachine: TestMachine): Promise<void>;
}

const FIRST = 'a';
/** A value that no cloud accepts or needs to look up externally. */
const INVALID_VALUE = 'skep: no such thing';
const NO_CREDENTIALS = 'skepNoSuchCredentials';

function expectErrorKind(response: PluginResponse, kind: string): string {
  if (!('error' in response)) throw new CheckFailed('the plugin returned success instead of an error');
  const { error } = response;
  if (error.kind !== kind)
    throw new CheckFailed(`the plugin returned ${error.kind} instead of ${kind}: ${error.message}`);
  return error.message;
}

const machinesNamed = (machines: readonly PluginMachine[], name: string): readonly PluginMachine[] =>
  machines.filter((machine) => machine.name === name && machine.state !== 'deleting');

/** The first check. */
export const LISTING_CHECK = 'lists machines, and none for a new owner';

/** Does not retry: if the cloud is busy, the operator runs the test again. */
export async function checkEmptyListing(session: PluginSession, signal: AbortSignal): Promise<true> {
  const response = await session.send({ do: 'list' }, signal);
  if (!('listing' in response))
    throw new CheckFailed('error' in response ? response.error.message : 'the plugin returned no machine list');
  const isNew = response.listing.machines.every(({ tags }) => tags['skep-owner'] !== session.owner);
  if (!isNew) throw new CheckFailed('the plugin lists machines with tags that were never assigned');
  return true;
}

/** Checks that run before any machine is created. */
export const CHECKS_BEFORE_CREATE: readonly Check[] = [
  {
    description: 'ignores unknown fields',
    async run(session, signal) {
      const response = await session.send({ do: 'list' }, signal, { extraFields: { colour: 'red' } });
      if ('error' in response) throw new CheckFailed(response.error.message);
    },
  },
  {
    description: 'returns unsupported for unknown requests',
    async run(session, signal) {
      for (const extraFields of [{ do: INVALID_VALUE }, { v: 99 }])
        expectErrorKind(await session.send({ do: 'list' }, signal, { extraFields }), 'unsupported');
    },
  },
  {
    description: 'rejects invalid settings and names them',
    async run(session, signal) {
      const texts = Object.entries(session.settings).filter(([, value]) => typeof value === 'string');
      if (texts.length === 0) throw new CheckSkipped('the settings contain no string values');
      for (const [key] of texts) {
        const settings = { ...session.settings, [key]: INVALID_VALUE };
        const message = expectErrorKind(
          await session.send(session.buildCreateRequest('x').request, signal, { settings }),
          'refused',
        );
        if (!message.includes(key) && !message.includes(INVALID_VALUE))
          throw new CheckFailed(`the error for an invalid ${key} does not name it: ${message}`);
      }
    },
  },
];

/** Creates the machine for the remaining checks. */
export async function createTestMachine(session: PluginSession, signal: AbortSignal): Promise<TestMachine> {
  const { request, hostKey } = session.buildCreateRequest(FIRST);
  const { name, tags } = request.machine;
  const startedAt = session.clock.monotonic();
  const response = await session.sendWithRetry(request, signal);
  const tookMs = session.clock.monotonic() - startedAt;
  if ('error' in response) throw new CheckFailed(`${response.error.kind}: ${response.error.message}`);
  const [machine, ...duplicates] = machinesNamed(
    await session.waitForListing((machines) => machinesNamed(machines, name).length > 0, signal),
    name,
  );
  if (!machine) throw new CheckFailed(`${name} is still not listed after one minute`);
  if (duplicates.length > 0) throw new CheckFailed(`${name} is listed ${duplicates.length + 1} times`);
  const mismatch = Object.entries(tags).find(([key, value]) => machine.tags[key] !== value);
  if (mismatch)
    throw new CheckFailed(
      `the machine's tag ${mismatch[0]} is ${machine.tags[mismatch[0]] ?? 'missing'} instead of ${mismatch[1]}`,
    );
  if (machine.state === 'failed') throw new CheckFailed('the machine is listed as failed');
  const id = 'done' in response ? response.done.id : null;
  if (id !== null && id !== machine.id)
    throw new CheckFailed(`create returned the id ${id}, but the list has ${machine.id}`);
  return { machine, hostKey: hostKey.publicKey, tookMs };
}

/** Checks that need a machine. */
export const CHECKS_WITH_MACHINE: readonly Check[] = [
  {
    description: 'creates no duplicates on repeated or concurrent requests',
    async run(session, signal, { machine }) {
      const retry = () => session.sendWithRetry(session.buildCreateRequest(FIRST).request, signal);
      for (const response of [await retry(), ...(await Promise.all([retry(), retry()]))])
        if ('error' in response) throw new CheckFailed(response.error.message);
      const { request } = session.buildCreateRequest('b');
      const responses = await Promise.all([
        session.sendWithRetry(request, signal),
        session.sendWithRetry(request, signal),
      ]);
      for (const response of responses) if ('error' in response) throw new CheckFailed(response.error.message);
      const { name } = request.machine;
      const listing = await session.waitForListing((machines) => machinesNamed(machines, name).length > 0, signal);
      const { length } = machinesNamed(listing, machine.name);
      if (length !== 1) throw new CheckFailed(`${machine.name} is listed ${length} times instead of once`);
      const [first, ...others] = machinesNamed(listing, name);
      for (const created of [first, ...others]) if (created) await session.delete(created, signal);
      const duplicateCount = others.length + (await session.deleteLateMachines(name, signal)).length;
      if (duplicateCount > 0)
        throw new CheckFailed(`${name} was created ${duplicateCount + 1} times: skep deletes the duplicates`);
      if (!first) throw new CheckFailed(`${name} is not listed`);
    },
  },
  {
    description: 'leaves exactly one machine when killed and retried',
    async run(session, signal, { tookMs }) {
      for (let killPoint = 1; killPoint <= KILL_POINTS; killPoint++) {
        const { request } = session.buildCreateRequest(`k${killPoint}`);
        const { name } = request.machine;
        await session.send(request, signal, { endAfterMs: (tookMs * killPoint) / (KILL_POINTS + 1), graceMs: 0 });
        const response = await session.sendWithRetry(request, signal);
        if ('error' in response)
          throw new CheckFailed(`at kill point ${killPoint} of ${KILL_POINTS}: ${response.error.message}`);
        const matches = machinesNamed(
          await session.waitForListing((machines) => machinesNamed(machines, name).length > 0, signal),
          name,
        );
        for (const machine of matches) await session.delete(machine, signal);
        if (matches.length !== 1)
          throw new CheckFailed(
            `at kill point ${killPoint} of ${KILL_POINTS}: ${name} is listed ${matches.length} times`,
          );
      }
      const [late] = await session.deleteLateMachines(session.buildCreateRequest('k').request.machine.name, signal);
      if (late) throw new CheckFailed(`a second ${late.name} was listed after the first was deleted`);
    },
  },
  {
    description: 'exits on SIGTERM',
    async run(session, signal, { tookMs }) {
      const { request } = session.buildCreateRequest('t');
      const startedAt = session.clock.monotonic();
      await session.send(request, signal, { endAfterMs: tookMs / 2 });
      const isKilled = session.clock.monotonic() - startedAt >= tookMs / 2 + GRACE_MS;
      await session.sendWithRetry(request, signal);
      const isRequested = ({ name }: PluginMachine): boolean => name === request.machine.name;
      for (const machine of (await session.waitForListing((machines) => machines.some(isRequested), signal)).filter(
        isRequested,
      ))
        await session.delete(machine, signal);
      if (isKilled) throw new CheckFailed('the plugin process was still running 30 s after SIGTERM');
    },
  },
  {
    description: 'gives machines a private address',
    async run(session, signal, { machine: { id } }) {
      const isReached = ({ id: candidateId, address }: PluginMachine): boolean =>
        candidateId === id && address !== null;
      const machine = (await session.waitForListing((machines) => machines.some(isReached), signal)).find(isReached);
      if (!machine) throw new CheckFailed('the machine still has no address after one minute');
      if (isPublic(machine.private ?? machine.address ?? ''))
        throw new CheckFailed(
          `other machines reach the machine at ${machine.address}: swarm traffic would cross the internet`,
        );
    },
  },
  {
    description: 'rejects bad credentials instead of listing nothing',
    async run(session, signal, { machine }) {
      const names = Object.keys(session.env).filter((name) => session.env[name] && isSecretName(name));
      if (names.length === 0) throw new CheckSkipped('no environment variable appears to hold credentials');
      const env = { ...session.env, ...Object.fromEntries(names.map((name) => [name, NO_CREDENTIALS])) };
      const response = await session.send({ do: 'list' }, signal, { env });
      if ('error' in response) return void expectErrorKind(response, 'denied');
      if (!('listing' in response) || !response.listing.machines.some(({ id }) => id === machine.id))
        throw new CheckFailed(
          'the plugin lists no machines with invalid credentials, so skep would consider them deleted',
        );
      throw new CheckSkipped(`the plugin needs none of ${names.join(', ')}`);
    },
  },
  {
    description: 'refuses to delete machines of another owner',
    async run(session, signal, { machine: { id, name } }) {
      const response = await session.send({ do: 'delete', machine: { id, name } }, signal, {
        owner: `${session.owner}-other`,
      });
      expectErrorKind(response, 'refused');
    },
  },
];

export const LOGIN: Check = {
  description: 'creates machines that accept SSH logins and use the given host key',
  run: logIn,
};

export const FINAL_CHECKS: readonly Check[] = [
  {
    description: 'deletes a machine, and succeeds if already deleted',
    async run(session, signal, { machine }) {
      await session.delete(machine, signal);
      await session.delete(machine, signal);
    },
  },
  {
    description: 'prints no secrets',
    async run(session) {
      const secrets = Object.entries(session.env).flatMap(([name, value = '']) =>
        isSecretName(name) && value.length >= 8 ? [[name, value] as const] : [],
      );
      const leaked = secrets.find(([, value]) => session.output().includes(value));
      if (leaked) throw new CheckFailed(`the plugin's output contains the value of ${leaked[0]}`);
      // Compare line by line, because a plugin may print the key as JSON.
      const lines = session.secrets.flatMap((key) => key.split('\n').filter((line) => /^\w/.test(line)));
      if (lines.some((line) => session.output().includes(line)))
        throw new CheckFailed("the plugin's output contains a machine's private key");
    },
  },
];
