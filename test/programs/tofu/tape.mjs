#!/usr/bin/env node
// Stands in for the command `tofu`: answers as the real one did on the tape that TOFU_TAPE names, in the same order and to the same
// arguments and variables. With TOFU_REAL it runs that one, and writes the tape.
//
// `SKEP_TEST_RECORD=1 npm run test:long -- tofu` records the tapes anew.
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';

const { TOFU_TAPE: tape, TOFU_REAL: real } = process.env;
const given = process.argv.slice(2);
/** Each run of the program has a folder of its own. */
const args = given.map((arg) => arg.replace(/\.skep\/\d+/, '.skep/RUN'));
const file = given.find((arg) => arg.startsWith('-var-file='))?.slice('-var-file='.length);
const asked = { args, ...(file && { values: JSON.parse(readFileSync(file, 'utf8')) }) };

const read = (path, otherwise) => (existsSync(path) ? JSON.parse(readFileSync(path, 'utf8')) : otherwise);

function play() {
  const place = `${process.env.TOFU_AT}`;
  const at = read(place, 0);
  const { answer, ...expected } = read(tape, [])[at] ?? {};
  if (JSON.stringify(expected) !== JSON.stringify(asked))
    return {
      code: 1,
      stdout: '',
      stderr: `call ${at} is ${JSON.stringify(asked)}, and was ${JSON.stringify(expected)}`,
    };
  writeFileSync(place, `${at + 1}`);
  return answer;
}

function record() {
  const { status: code, stdout: said, stderr } = spawnSync(real, given, { encoding: 'utf8', maxBuffer: 64 << 20 });
  const stdout = withoutRest(said);
  const calls = [...read(tape, []), { ...asked, answer: { code, stdout, stderr } }];
  writeFileSync(tape, `[\n${calls.map((call) => JSON.stringify(call)).join(',\n')}\n]\n`);
  return { code, stdout, stderr };
}

/** A tape has what the program reads. All else, such as each attribute of each container, would make it 30 times as long. */
function withoutRest(said) {
  if (args[0] === 'plan' || args[0] === 'apply') return said.replace(/^(?!.*"@level":"error").*\n/gm, '');
  if (!said.startsWith('{')) return said;
  const keep = ({ attributes, ...rest }) => ({ ...rest, attributes: { id: attributes.id } });
  if (args[0] === 'state') {
    const { resources, ...state } = JSON.parse(said);
    const slim = resources.map(({ instances, ...rest }) => ({ ...rest, instances: instances.map(keep) }));
    return JSON.stringify({ ...state, resources: slim });
  }
  const { planned_values, output_changes, resource_changes, configuration } = JSON.parse(said);
  return JSON.stringify({
    planned_values: { outputs: planned_values.outputs },
    output_changes,
    resource_changes: resource_changes?.map(({ change: { actions, importing }, ...rest }) => ({
      ...rest,
      change: { actions, importing },
    })),
    configuration: {
      root_module: {
        resources: configuration.root_module.resources.map(({ address, for_each_expression }) => ({
          address,
          for_each_expression,
        })),
      },
    },
  });
}

const { code, stdout, stderr } = real ? record() : play();
process.stdout.write(stdout);
process.stderr.write(stderr);
process.exitCode = code;
