#!/usr/bin/env node
// A fake cloud for tests of `provider: cloud`: a program whose machines are files in the folder FILE_CLOUD. `faults.json` there says what goes wrong.
//   {"list": "empty" | "silent" | "denied", "hidden": ["a machine that the list lacks"], "create": "lost" | "silent" | "accepted" | "twice" | "half", "delete": "later", "full": ["a"], "soldOut": ["large"], "account": "other", "address": "127.0.0.1"}
//   later: the deletion is accepted, and the machine runs on. lost: the machine is made, and its answer is not given. silent: the program dies before it does anything.
//   accepted: the cloud says yes, and then makes nothing.
import { randomUUID } from 'node:crypto';
import {
  appendFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';

const at = (...names) => join(process.env.FILE_CLOUD, ...names);
const read = (path) => JSON.parse(readFileSync(path, 'utf8'));
const faults = existsSync(at('faults.json')) ? read(at('faults.json')) : {};
const request = await json(process.stdin);
mkdirSync(at('machines'), { recursive: true });
const machines = () =>
  readdirSync(at('machines')).flatMap((name) => {
    try {
      return read(at('machines', name));
    } catch (error) {
      if (error.code === 'ENOENT') return [];
      throw error;
    }
  });
const answer = (said) => process.stdout.write(JSON.stringify(said));
const fail = (kind, message) => answer({ error: { kind, message } });

const make = ({ name, zone, tags }, state = 'running', size = undefined) => {
  const id = randomUUID();
  // Another request may be listing the machines at this moment.
  writeFileSync(
    at(id),
    JSON.stringify({ id, name, zone: zone ?? 'north', size, tags, state, address: faults.address }),
  );
  renameSync(at(id), at('machines', id));
  return id;
};

const isListed = ({ name }) => !faults.hidden?.includes(name);

const DO = {
  list() {
    if (faults.list === 'silent') process.exit(1);
    if (faults.list === 'denied') return fail('denied', 'the token is wrong');
    answer({ account: faults.account ?? 'ours', machines: faults.list === 'empty' ? [] : machines().filter(isListed) });
  },
  create({ owner, machine, settings }) {
    // What skep has noted at this moment.
    const orders = process.env.PAPER_ORDERS;
    appendFileSync(at('noted'), `${existsSync(orders) && readFileSync(orders, 'utf8').includes(machine.name)}\n`);
    if (faults.create === 'silent') process.exit(1);
    if (faults.create === 'accepted') return answer({ id: randomUUID() });
    if ((faults.full ?? []).includes(machine.zone)) return fail('full', `no room in ${machine.zone}`);
    if (faults.soldOut?.includes(settings.type)) return fail('full', `no ${settings.type} in ${machine.zone}`);
    if (machines().some(({ name, tags }) => name === machine.name && tags['skep-owner'] === owner)) return answer({});
    const id = make(machine, faults.create === 'half' ? 'failed' : 'running', settings.type);
    if (faults.create === 'twice') make(machine);
    if (faults.create === 'lost') process.exit(1);
    answer(faults.create === 'half' ? {} : { id });
  },
  delete({ owner, machine: { id } }) {
    const there = machines().find((machine) => machine.id === id);
    if (there && there.tags['skep-owner'] !== owner) return fail('refused', 'it belongs to another owner');
    if (faults.delete !== 'later') rmSync(at('machines', id), { force: true });
    answer({});
  },
};
appendFileSync(at('asked'), `${request.do} ${request.machine?.name ?? ''}\n`);
(DO[request.do] ?? (() => fail('unsupported', request.do)))(request);
