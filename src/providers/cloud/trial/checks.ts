import type { ListedMachine, ProgramAnswer } from '../program/protocol.ts';
import { isSecretName } from '../program/without-secrets.ts';
import { isPublic } from '../public-address.ts';
import { type Bench, CheckFailed, CheckSkipped, type TestMachine } from './bench.ts';
import { logIn } from './log-in.ts';

/** The conformance checks for a plugin, in the order in which they run. */

/** The number of points during a create at which the plugin is killed. */
const KILL_POINTS = 10;
/** The grace period that skep gives a plugin after SIGTERM. */
const GRACE_MS = 30_000;

export interface Check {
  /** The expected behavior, in the third person. */
  readonly what: string;
  /** Throws if the check fails. */
  run(bench: Bench, signal: AbortSignal, made: TestMachine): Promise<void>;
}

const FIRST = 'a';
/** A value that no cloud accepts or needs to look up externally. */
const INVALID_VALUE = 'skep: no such thing';
const NO_CREDENTIALS = 'skepNoSuchCredentials';

function expectErrorKind(answer: ProgramAnswer, kind: string): string {
  if (!('error' in answer)) throw new CheckFailed('the plugin returned success instead of an error');
  const { error } = answer;
  if (error.kind !== kind)
    throw new CheckFailed(`the plugin returned ${error.kind} instead of ${kind}: ${error.message}`);
  return error.message;
}

const named = (machines: readonly ListedMachine[], name: string): readonly ListedMachine[] =>
  machines.filter((machine) => machine.name === name && machine.state !== 'deleting');

/** The first check. */
export const LISTS = 'lists machines, and none for a new owner';

/** Does not retry: if the cloud is busy, the trial is run another time. */
export async function checkEmptyListing(bench: Bench, signal: AbortSignal): Promise<true> {
  const answer = await bench.ask({ do: 'list' }, signal);
  if (!('listing' in answer))
    throw new CheckFailed('error' in answer ? answer.error.message : 'the plugin returned no machine list');
  const isNew = answer.listing.machines.every(({ tags }) => tags['skep-owner'] !== bench.owner);
  if (!isNew) throw new CheckFailed('the plugin lists machines with tags that were never assigned');
  return true;
}

/** Checks that run before any machine is created. */
export const CHECKS_BEFORE_CREATE: readonly Check[] = [
  {
    what: 'ignores unknown fields',
    async run(bench, signal) {
      const answer = await bench.ask({ do: 'list' }, signal, { more: { colour: 'red' } });
      if ('error' in answer) throw new CheckFailed(answer.error.message);
    },
  },
  {
    what: 'returns unsupported for unknown requests',
    async run(bench, signal) {
      for (const more of [{ do: INVALID_VALUE }, { v: 99 }])
        expectErrorKind(await bench.ask({ do: 'list' }, signal, { more }), 'unsupported');
    },
  },
  {
    what: 'rejects invalid settings and names them',
    async run(bench, signal) {
      const texts = Object.entries(bench.settings).filter(([, value]) => typeof value === 'string');
      if (texts.length === 0) throw new CheckSkipped('the settings contain no string values');
      for (const [key] of texts) {
        const settings = { ...bench.settings, [key]: INVALID_VALUE };
        const message = expectErrorKind(await bench.ask(bench.order('x').request, signal, { settings }), 'refused');
        if (!message.includes(key) && !message.includes(INVALID_VALUE))
          throw new CheckFailed(`the error for an invalid ${key} does not name it: ${message}`);
      }
    },
  },
];

/** Creates the machine for the remaining checks. */
export async function createTestMachine(bench: Bench, signal: AbortSignal): Promise<TestMachine> {
  const { request, hostKey } = bench.order(FIRST);
  const { name, tags } = request.machine;
  const begun = bench.clock.monotonic();
  const answer = await bench.insist(request, signal);
  const tookMs = bench.clock.monotonic() - begun;
  if ('error' in answer) throw new CheckFailed(`${answer.error.kind}: ${answer.error.message}`);
  const [machine, ...more] = named(await bench.listed((all) => named(all, name).length > 0, signal), name);
  if (!machine) throw new CheckFailed(`${name} is still not listed after one minute`);
  if (more.length > 0) throw new CheckFailed(`${name} is listed ${more.length + 1} times`);
  const lost = Object.entries(tags).find(([key, value]) => machine.tags[key] !== value);
  if (lost)
    throw new CheckFailed(
      `the machine's tag ${lost[0]} is ${machine.tags[lost[0]] ?? 'missing'} instead of ${lost[1]}`,
    );
  if (machine.state === 'failed') throw new CheckFailed('the machine is listed as failed');
  const id = 'done' in answer ? answer.done.id : null;
  if (id !== null && id !== machine.id)
    throw new CheckFailed(`create returned the id ${id}, but the list has ${machine.id}`);
  return { machine, hostKey: hostKey.publicKey, tookMs };
}

/** Checks that need a machine. */
export const CHECKS_WITH_MACHINE: readonly Check[] = [
  {
    what: 'creates no duplicates on repeated or concurrent requests',
    async run(bench, signal, { machine }) {
      const again = () => bench.insist(bench.order(FIRST).request, signal);
      for (const answer of [await again(), ...(await Promise.all([again(), again()]))])
        if ('error' in answer) throw new CheckFailed(answer.error.message);
      const { request } = bench.order('b');
      const both = await Promise.all([bench.insist(request, signal), bench.insist(request, signal)]);
      for (const answer of both) if ('error' in answer) throw new CheckFailed(answer.error.message);
      const { name } = request.machine;
      const ours = await bench.listed((all) => named(all, name).length > 0, signal);
      const { length } = named(ours, machine.name);
      if (length !== 1) throw new CheckFailed(`${machine.name} is listed ${length} times instead of once`);
      const [one, ...others] = named(ours, name);
      for (const each of [one, ...others]) if (each) await bench.delete(each, signal);
      const more = others.length + (await bench.latecomers(name, signal)).length;
      if (more > 0) throw new CheckFailed(`${name} was created ${more + 1} times: skep deletes the duplicates`);
      if (!one) throw new CheckFailed(`${name} is not listed`);
    },
  },
  {
    what: 'leaves exactly one machine when killed and retried',
    async run(bench, signal, { tookMs }) {
      for (let moment = 1; moment <= KILL_POINTS; moment++) {
        const { request } = bench.order(`k${moment}`);
        const { name } = request.machine;
        await bench.ask(request, signal, { endAfterMs: (tookMs * moment) / (KILL_POINTS + 1), graceMs: 0 });
        const answer = await bench.insist(request, signal);
        if ('error' in answer)
          throw new CheckFailed(`at kill point ${moment} of ${KILL_POINTS}: ${answer.error.message}`);
        const there = named(await bench.listed((all) => named(all, name).length > 0, signal), name);
        for (const machine of there) await bench.delete(machine, signal);
        if (there.length !== 1)
          throw new CheckFailed(`at kill point ${moment} of ${KILL_POINTS}: ${name} is listed ${there.length} times`);
      }
      const [late] = await bench.latecomers(bench.order('k').request.machine.name, signal);
      if (late) throw new CheckFailed(`a second ${late.name} was listed after the first was deleted`);
    },
  },
  {
    what: 'exits on SIGTERM',
    async run(bench, signal, { tookMs }) {
      const { request } = bench.order('t');
      const begun = bench.clock.monotonic();
      await bench.ask(request, signal, { endAfterMs: tookMs / 2 });
      const isKilled = bench.clock.monotonic() - begun >= tookMs / 2 + GRACE_MS;
      await bench.insist(request, signal);
      const isIt = ({ name }: ListedMachine): boolean => name === request.machine.name;
      for (const machine of (await bench.listed((all) => all.some(isIt), signal)).filter(isIt))
        await bench.delete(machine, signal);
      if (isKilled) throw new CheckFailed('the plugin process was still running 30 s after SIGTERM');
    },
  },
  {
    what: 'gives machines a private address',
    async run(bench, signal, { machine: { id } }) {
      const isReached = ({ id: each, address }: ListedMachine): boolean => each === id && address !== null;
      const machine = (await bench.listed((all) => all.some(isReached), signal)).find(isReached);
      if (!machine) throw new CheckFailed('the machine still has no address after one minute');
      if (isPublic(machine.private ?? machine.address ?? ''))
        throw new CheckFailed(
          `other machines reach the machine at ${machine.address}: swarm traffic would cross the internet`,
        );
    },
  },
  {
    what: 'rejects bad credentials instead of listing nothing',
    async run(bench, signal, { machine }) {
      const names = Object.keys(bench.env).filter((name) => bench.env[name] && isSecretName(name));
      if (names.length === 0) throw new CheckSkipped('no environment variable appears to hold credentials');
      const env = { ...bench.env, ...Object.fromEntries(names.map((name) => [name, NO_CREDENTIALS])) };
      const answer = await bench.ask({ do: 'list' }, signal, { env });
      if ('error' in answer) return void expectErrorKind(answer, 'denied');
      if (!('listing' in answer) || !answer.listing.machines.some(({ id }) => id === machine.id))
        throw new CheckFailed(
          'the plugin lists no machines with invalid credentials, so skep would consider them deleted',
        );
      throw new CheckSkipped(`the plugin needs none of ${names.join(', ')}`);
    },
  },
  {
    what: 'refuses to delete machines of another owner',
    async run(bench, signal, { machine: { id, name } }) {
      const answer = await bench.ask({ do: 'delete', machine: { id, name } }, signal, {
        owner: `${bench.owner}-other`,
      });
      expectErrorKind(answer, 'refused');
    },
  },
];

export const LOGIN: Check = {
  what: 'creates machines that accept SSH logins and use the given host key',
  run: logIn,
};

export const FINAL_CHECKS: readonly Check[] = [
  {
    what: 'deletes a machine, and succeeds if already deleted',
    async run(bench, signal, { machine }) {
      await bench.delete(machine, signal);
      await bench.delete(machine, signal);
    },
  },
  {
    what: 'prints no secrets',
    async run(bench) {
      const secrets = Object.entries(bench.env).flatMap(([name, value = '']) =>
        isSecretName(name) && value.length >= 8 ? [[name, value] as const] : [],
      );
      const told = secrets.find(([, value]) => bench.heard().includes(value));
      if (told) throw new CheckFailed(`the plugin's output contains the value of ${told[0]}`);
      // Compare line by line, because a plugin may print the key as JSON.
      const lines = bench.secrets.flatMap((key) => key.split('\n').filter((line) => /^\w/.test(line)));
      if (lines.some((line) => bench.heard().includes(line)))
        throw new CheckFailed("the plugin's output contains a machine's private key");
    },
  },
];
