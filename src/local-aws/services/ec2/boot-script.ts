import { parse } from 'yaml';
import { shellQuote } from '../../../base/shell-quote.ts';
import { isMap, type Json } from '../../template/json.ts';
import { configCommands } from './cloud-config.ts';
import { type Part, readParts } from './user-data.ts';

interface Boot {
  /** The script that an instance runs on first boot, in place of cloud-init. */
  readonly script: string;
  /** The parts of the user data that the emulator does not support. */
  readonly undone: readonly string[];
}

const SHELL = '#!/bin/sh\n';
const SCRIPTS = '/var/lib/cloud/instance/scripts';

export function bootScript(userData: string): Boot {
  const parts = readParts(userData);
  const [first] = parts;
  if (parts.length === 1 && first?.kind === 'script') return { script: first.text, undone: [] };
  const of = (kind: Part['kind']): readonly string[] =>
    parts.filter((part) => part.kind === kind).map(({ text }) => text);
  const config = Object.assign({}, ...of('config').map(readConfig));
  const { early, late, undone } = configCommands(config);
  const left = [...parts.filter(({ kind }) => kind === 'other').map(({ name }) => name), ...undone];
  const hooks = of('boothook').map((text) => text.replace(/^#cloud-boothook.*\n/, ''));
  const lines = [
    ...left.map((name) => `echo ${shellQuote(`user data: ${name} is ignored locally`)}`),
    ...hooks.flatMap((text, i) => runFile(`boothook-${i + 1}`, text)),
    ...early,
    ...of('script').flatMap((text, i) => runFile(`part-${i + 1}`, text)),
    ...late,
  ];
  // A failing script does not prevent the others from running.
  const end = lines.some((line) => line.endsWith(RECORD_FAILURE)) ? [`exit "\${failed:-$?}"`] : [];
  return { script: SHELL + [...lines, ...end].map((line) => `${line}\n`).join(''), undone: left };
}

const RECORD_FAILURE = '|| failed=$?';

function runFile(name: string, text: string): readonly string[] {
  const path = `${SCRIPTS}/${name}`;
  const program = text.startsWith('#!') ? text : `${SHELL}${text}`;
  return [
    `mkdir -p ${SCRIPTS} && echo ${Buffer.from(program).toString('base64')} | base64 -d >${path} && chmod 755 ${path}`,
    `${path} ${RECORD_FAILURE}`,
  ];
}

function readConfig(text: string): Json {
  const config: Json = parse(text, { schema: 'failsafe' }) ?? {};
  return isMap(config) ? config : {};
}
