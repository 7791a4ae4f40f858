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
  if (!('error' in answer)) throw new CheckFailed('it answers as if all were well');
  const { error } = answer;
  if (error.kind !== kind) throw new CheckFailed(`it answers ${error.kind} instead of ${kind}: ${error.message}`);
  return error.message;
}

const named = (machines: readonly ListedMachine[], name: string): readonly ListedMachine[] =>
  machines.filter((machine) => machine.name === name && machine.state !== 'deleting');

/** The first check. */
export const LISTS = 'lists machines, and none of an owner that is new';

/** Does not retry: if the cloud is busy, the trial is run another time. */
export async function checkEmptyListing(bench: Bench, signal: AbortSignal): Promise<true> {
  const answer = await bench.ask({ do: 'list' }, signal);
  if (!('listing' in answer)) throw new CheckFailed('error' in answer ? answer.error.message : 'it gave no list');
  const isNew = answer.listing.machines.every(({ tags }) => tags['skep-owner'] !== bench.owner);
  if (!isNew) throw new CheckFailed('it lists machines with tags that nobody gave them');
  return true;
}

/** Checks that run before any machine is created. */
export const CHECKS_BEFORE_CREATE: readonly Check[] = [
  {
    what: 'ignores fields that it does not know',
    async run(bench, signal) {
      const answer = await bench.ask({ do: 'list' }, signal, { more: { colour: 'red' } });
      if ('error' in answer) throw new CheckFailed(answer.error.message);
    },
  },
  {
    what: 'answers unsupported to what it does not know',
    async run(bench, signal) {
      for (const more of [{ do: INVALID_VALUE }, { v: 99 }])
        expectErrorKind(await bench.ask({ do: 'list' }, signal, { more }), 'unsupported');
    },
  },
  {
    what: 'refuses settings that make no sense, and names them',
    async run(bench, signal) {
      const texts = Object.entries(bench.settings).filter(([, value]) => typeof value === 'string');
      if (texts.length === 0) throw new CheckSkipped('the settings have no text in them');
      for (const [key] of texts) {
        const settings = { ...bench.settings, [key]: INVALID_VALUE };
        const message = expectErrorKind(await bench.ask(bench.order('x').request, signal, { settings }), 'refused');
        if (!message.includes(key) && !message.includes(INVALID_VALUE))
          throw new CheckFailed(`with a wrong ${key} it says only: ${message}`);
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
  if (!machine) throw new CheckFailed(`a minute later the list has no ${name}`);
  if (more.length > 0) throw new CheckFailed(`the list has ${name} ${more.length + 1} times`);
  const lost = Object.entries(tags).find(([key, value]) => machine.tags[key] !== value);
  if (lost) throw new CheckFailed(`its tag ${lost[0]} is ${machine.tags[lost[0]] ?? 'missing'} instead of ${lost[1]}`);
  if (machine.state === 'failed') throw new CheckFailed('the list calls it failed');
  const id = 'done' in answer ? answer.done.id : null;
  if (id !== null && id !== machine.id)
    throw new CheckFailed(`create answers the id ${id}, and the list has ${machine.id}`);
  return { machine, hostKey: hostKey.publicKey, tookMs };
}

/** Checks that need a machine. */
export const CHECKS_WITH_MACHINE: readonly Check[] = [
  {
    what: 'makes no machine twice that is asked for again, or twice at once',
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
      if (length !== 1) throw new CheckFailed(`the list has ${length} of ${machine.name} instead of one`);
      const [one, ...others] = named(ours, name);
      for (const each of [one, ...others]) if (each) await bench.delete(each, signal);
      const more = others.length + (await bench.latecomers(name, signal)).length;
      if (more > 0) throw new CheckFailed(`${name} was made ${more + 1} times: skep deletes the others`);
      if (!one) throw new CheckFailed(`the list has no ${name}`);
    },
  },
  {
    what: 'leaves one machine when it is killed and asked again',
    async run(bench, signal, { tookMs }) {
      for (let moment = 1; moment <= KILL_POINTS; moment++) {
        const { request } = bench.order(`k${moment}`);
        const { name } = request.machine;
        await bench.ask(request, signal, { endAfterMs: (tookMs * moment) / (KILL_POINTS + 1), graceMs: 0 });
        const answer = await bench.insist(request, signal);
        if ('error' in answer) throw new CheckFailed(`at moment ${moment} of ${KILL_POINTS}: ${answer.error.message}`);
        const there = named(await bench.listed((all) => named(all, name).length > 0, signal), name);
        for (const machine of there) await bench.delete(machine, signal);
        if (there.length !== 1)
          throw new CheckFailed(`at moment ${moment} of ${KILL_POINTS}: the list has ${there.length} of ${name}`);
      }
      const [late] = await bench.latecomers(bench.order('k').request.machine.name, signal);
      if (late) throw new CheckFailed(`the list has a second ${late.name} after the first was deleted`);
    },
  },
  {
    what: 'ends by itself when it is told to',
    async run(bench, signal, { tookMs }) {
      const { request } = bench.order('t');
      const begun = bench.clock.monotonic();
      await bench.ask(request, signal, { endAfterMs: tookMs / 2 });
      const isKilled = bench.clock.monotonic() - begun >= tookMs / 2 + GRACE_MS;
      await bench.insist(request, signal);
      const isIt = ({ name }: ListedMachine): boolean => name === request.machine.name;
      for (const machine of (await bench.listed((all) => all.some(isIt), signal)).filter(isIt))
        await bench.delete(machine, signal);
      if (isKilled) throw new CheckFailed('it was still there half a minute after SIGTERM');
    },
  },
  {
    what: 'gives machines a private address',
    async run(bench, signal, { machine: { id } }) {
      const isReached = ({ id: each, address }: ListedMachine): boolean => each === id && address !== null;
      const machine = (await bench.listed((all) => all.some(isReached), signal)).find(isReached);
      if (!machine) throw new CheckFailed('a minute later the machine has no address at all');
      if (isPublic(machine.private ?? machine.address ?? ''))
        throw new CheckFailed(`other machines reach it at ${machine.address}: its swarm would speak over the internet`);
    },
  },
  {
    what: 'refuses wrong credentials instead of an empty list',
    async run(bench, signal, { machine }) {
      const names = Object.keys(bench.env).filter((name) => bench.env[name] && isSecretName(name));
      if (names.length === 0) throw new CheckSkipped('no variable here looks like credentials');
      const env = { ...bench.env, ...Object.fromEntries(names.map((name) => [name, NO_CREDENTIALS])) };
      const answer = await bench.ask({ do: 'list' }, signal, { env });
      if ('error' in answer) return void expectErrorKind(answer, 'denied');
      if (!('listing' in answer) || !answer.listing.machines.some(({ id }) => id === machine.id))
        throw new CheckFailed('it lists no machines then, and skep would believe that they are gone');
      throw new CheckSkipped(`it needs none of ${names.join(', ')}`);
    },
  },
  {
    what: 'refuses to delete what another owner has',
    async run(bench, signal, { machine: { id, name } }) {
      const answer = await bench.ask({ do: 'delete', machine: { id, name } }, signal, {
        owner: `${bench.owner}-other`,
      });
      expectErrorKind(answer, 'refused');
    },
  },
];

export const LOGIN: Check = {
  what: 'makes machines that let skep in, and show the host key that they got',
  run: logIn,
};

export const FINAL_CHECKS: readonly Check[] = [
  {
    what: 'deletes a machine, and is content when it is gone',
    async run(bench, signal, { machine }) {
      await bench.delete(machine, signal);
      await bench.delete(machine, signal);
    },
  },
  {
    what: 'writes no secret',
    async run(bench) {
      const secrets = Object.entries(bench.env).flatMap(([name, value = '']) =>
        isSecretName(name) && value.length >= 8 ? [[name, value] as const] : [],
      );
      const told = secrets.find(([, value]) => bench.heard().includes(value));
      if (told) throw new CheckFailed(`its output has the value of ${told[0]}`);
      // Compare line by line, because a plugin may print the key as JSON.
      const lines = bench.secrets.flatMap((key) => key.split('\n').filter((line) => /^\w/.test(line)));
      if (lines.some((line) => bench.heard().includes(line)))
        throw new CheckFailed('its output has the key of a machine');
    },
  },
];
