#!/usr/bin/env node
// Machines of an OpenTofu or Terraform module: a program for `provider: cloud`. docs/guides/clouds.md has the protocol, and what the module needs.
//
// skep runs it for each directory with *.tf files among the programs, as `tofu.js DIRECTORY`.
import process from 'node:process';
import { json } from 'node:stream/consumers';
import { change } from './tofu/change.js';
import { inFolder, PluginError } from './tofu/command.js';
import { enterModule, isInitialised } from './tofu/directory.js';
import { look } from './tofu/look.js';
import { readState } from './tofu/plan.js';
import { together } from './tofu/together.js';

// The state and the variables have the user data of machines, and so their private keys.
process.umask(0o077);

/** One process works on the module. It also does what others ask for meanwhile. */
const inTurn = (request) => together('.skep/socket', request, (take) => inFolder((folder) => change(folder, take)));

const DO = {
  async list(request) {
    if (!isInitialised()) await inTurn({ do: 'init' });
    const { account, listed } = await inFolder(async (folder) =>
      look(folder, await readState(folder), request, { isToRead: true }),
    );
    return { account, machines: listed };
  },
  /** A look takes half a second of CPU time, and OpenTofu knows no prices. */
  about: () => ({ every: 300 }),
  create: inTurn,
  delete: inTurn,
  /** What all clusters share stays. Machines go that no list ever had. */
  end: inTurn,
};

async function answer(request) {
  if (request.v !== 1 || !Object.hasOwn(DO, request.do))
    return { error: { kind: 'unsupported', message: `unknown request (supported: ${Object.keys(DO).join(', ')})` } };
  try {
    enterModule(process.argv[2]);
    return await DO[request.do](request);
  } catch (error) {
    if (error instanceof PluginError) return error.answer;
    throw error;
  }
}

process.stdout.write(`${JSON.stringify(await answer(await json(process.stdin)))}\n`);
