// embedded-shell: runs ShellCheck on the shell scripts inside the template literals of TypeScript files.
//
// Usage: node test/env/embedded-shell.mjs [DIRECTORY]      default: src
// Prints each finding with its line in the TypeScript file, and exits with 1 if there is one.
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseSync, Visitor } from 'rolldown/utils';

/** A literal of several lines is a script if it has one of these. `# shellcheck shell=sh` marks any other. */
const SHELL = /(^|;)\s*(fi|done|esac)\s*($|[;<>|`])|\$\(\w|>\s?\/dev\/null|>&2|\bset -[eu]|#!\/bin\/|# shellcheck /m;
/** A script may be one part of a larger one, which sets or reads its variables, and calls its functions. */
const IGNORED_RULES = ['SC1090', 'SC1091', 'SC2034', 'SC2154', 'SC2317', 'SC2329'];
/** Rules that the word in place of an interpolation would trigger, because it is constant and no number. */
const CONSTANT_RULES = ['SC2043', 'SC2050', 'SC2157', 'SC2170', 'SC2194', 'SC2242'];

/** Declarations that predate this check and have findings. Do not add to this list. */
const EXEMPT = [
  'src/cli/cloudformation/demo.ts#COMPOSE',
  'src/cli/cloudformation/manager.ts#PROBE_SCRIPT',
  'src/providers/local/forwarder-rules.ts#FORWARDER_SCRIPT',
  'src/providers/remote/engine/check-script.ts#FIND_PACKAGE',
  'src/providers/remote/engine/check-script.ts#VALIDATE_SETTINGS',
  'src/providers/remote/engine/install-script.ts#CANARY',
  'src/providers/remote/engine/install-script.ts#INHIBIT_START',
  'src/providers/remote/engine/install-script.ts#INSTALL_PACKAGES',
  'src/providers/remote/engine/install-script.ts#REPOSITORY',
  'src/providers/remote/engine/install-script.ts#STOP',
  'src/providers/remote/engine/swarm-state.ts#RETIRE_STATE',
  'src/providers/remote/engine/switch-scripts.ts#SCRIPT_PREAMBLE',
  'src/providers/remote/engine/switch-scripts.ts#stopScript',
  'src/providers/remote/maintenance/conditions-script.ts#PENDING_UPDATES',
  'src/providers/remote/maintenance/conditions-script.ts#RESTART',
  'src/providers/remote/maintenance/conditions-script.ts#UPDATES',
  'src/providers/remote/maintenance/restart-script.ts#REBOOT_BLOCKERS',
  'src/providers/remote/maintenance/restart-script.ts#restartScript',
  'src/providers/swarm/network/data-plane-script.ts#DATA_PLANE_PROBE',
  'src/providers/swarm/network/network-script.ts#CONNTRACK_PROBE',
  'src/providers/swarm/network/network-script.ts#FDB_PROBE',
  'src/providers/swarm/network/tcp-probe.ts#TCP_PROBE',
];

function scriptsIn(path) {
  const source = readFileSync(path, 'utf8');
  if (!SHELL.test(source)) return [];
  const { program } = parseSync(path, source);
  const scripts = [];
  function TemplateLiteral({ quasis, expressions, start }) {
    const isRaw = source.slice(0, start).endsWith('String.raw');
    const values = [...expressions.map((each) => (each.type === 'Literal' ? each.value : 'interpolated')), ''];
    const text = quasis.map(({ value }, index) => `${isRaw ? value.raw : value.cooked}${values[index]}`).join('');
    if (!quasis.some(({ value }) => value.raw.includes('\n')) || !SHELL.test(text)) return;
    const statement = program.body.find(({ end }) => end > start);
    const { id, declarations } = statement.declaration ?? statement;
    const name = `${path}#${(id ?? declarations?.[0].id)?.name}`;
    if (!EXEMPT.includes(name)) scripts.push({ path, name, text, line: source.slice(0, start).split('\n').length });
  }
  new Visitor({ TemplateLiteral }).visit(program);
  return scripts;
}

function findingsOf(scripts) {
  const cwd = mkdtempSync(join(tmpdir(), 'skep-shell-'));
  try {
    for (const [index, { text }] of scripts.entries())
      writeFileSync(
        join(cwd, String(index)),
        text.startsWith('#!') ? text.replace('\n', '\n\n') : `#!/bin/sh\n${text}`,
      );
    const args = ['--format=json', `--exclude=${[...IGNORED_RULES, ...CONSTANT_RULES]}`, ...Object.keys(scripts)];
    const { stdout, error } = spawnSync('shellcheck', args, { cwd, encoding: 'utf8' });
    if (error) throw new Error('shellcheck is not installed. Run test/env/setup.', { cause: error });
    return JSON.parse(stdout).map(({ file, line, code, message }) => {
      const script = scripts[file];
      return `${script.path}:${script.line + line - 2}: SC${code} in ${script.name.split('#')[1]}: ${message}`;
    });
  } finally {
    rmSync(cwd, { recursive: true });
  }
}

const directory = process.argv[2] ?? 'src';
const files = readdirSync(directory, { recursive: true }).filter((name) => /\.tsx?$/.test(name));
const findings = findingsOf(files.flatMap((name) => scriptsIn(join(directory, name))));
for (const finding of findings) console.log(finding);
process.exitCode = findings.length > 0 ? 1 : 0;
