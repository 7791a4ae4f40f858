import { join } from 'node:path';
import type { ClusterSpec } from '../../model/cluster-spec/schema.ts';
import type { ProviderKind } from '../../model/ids.ts';
import type { Paths } from '../../model/paths.ts';
import type { CliContext } from '../context.ts';
import { badInput } from '../exit.ts';
import {
  allLocatedSpecs,
  describeSpecLocation,
  formatValidationErrors,
  type LocatedSpec,
  readSpecArgument,
  readSpecDirectory,
  specsNamed,
} from '../files/spec-files.ts';
import { type Change, changeText, sizeChange } from './change-spec.ts';
import { saveSpec } from './save-spec.ts';
import { documentSpans, setInText } from './yaml-text.ts';

export interface NewSpecOptions {
  readonly name: string;
  /** If null, the provider is local, or that of the `from` file. Never defaults to simulated. */
  readonly provider: ProviderKind | null;
  readonly managers: number | null;
  /** Nodes of the first worker pool. */
  readonly size: number | null;
  /** The file to copy the spec from. If null, a minimal spec is generated. */
  readonly from: string | null;
  readonly changes: readonly Change[];
}

/** Writes `<specs>/<name>.yaml`. Throws if the name or the file is already in use, or the result is invalid. */
export async function createSpecFile(wanted: NewSpecOptions, { specs }: Paths, context: CliContext): Promise<Created> {
  const { name, from } = wanted;
  const [taken] = specsNamed(await readSpecDirectory(specs), name);
  if (taken) throw badInput(`${name} is already declared in ${describeSpecLocation(taken)}`);
  const shown = `${name}.yaml`;
  const path = join(specs, shown);
  const begin = from === null ? minimalSpec(wanted) : await copySpecFrom(from, wanted, context);
  const { text } = changeText(begin, name, wanted.changes);
  return { path, spec: await saveSpec({ path, shown, before: null, after: text, name }) };
}

export interface Created {
  readonly path: string;
  readonly spec: ClusterSpec;
}

const minimalSpec = ({ name, provider, managers, size }: NewSpecOptions): string => `apiVersion: skep/v1alpha1
kind: ClusterSpec
metadata:
  name: ${JSON.stringify(name).replace(/^"([a-z][a-z0-9-]*)"$/, '$1')}
spec:
  provider: ${provider ?? 'local'}
  managers:
    count: ${managers ?? 1} # 1, 3, 5 or 7
  workers:
    - name: default
      count: ${size ?? 2}
`;

/** Copies the spec from another file, with the new name and the requested changes. */
async function copySpecFrom(from: string, wanted: NewSpecOptions, { cwd }: CliContext): Promise<string> {
  const { file, document } = pick(allLocatedSpecs(await readSpecArgument(from, cwd)), from, wanted.name);
  const { spec } = document;
  if (spec === null) throw badInput(formatValidationErrors(document.complaints).join('\n'));
  const found = documentSpans(file.text).find(({ name }) => name === document.name);
  if (found === undefined) throw badInput(`${from}: metadata.name is not plain text`);
  const isFirst = documentSpans(file.text)[0]?.name === found.name;
  const chunk = file.text.slice(isFirst ? 0 : found.start, found.end).replace(/^---[ \t]*\n/, '');
  const [span] = documentSpans(chunk);
  if (span === undefined) throw badInput(`${from} declares no cluster`);
  const changes: Change[] = [];
  if (wanted.provider !== null) changes.push({ path: 'spec.provider', value: wanted.provider });
  if (wanted.managers !== null) changes.push({ path: 'spec.managers.count', value: wanted.managers });
  if (wanted.size !== null) changes.push(sizeChange(spec, wanted.size));
  return changeText(setInText(chunk, span, 'metadata.name', wanted.name).text, wanted.name, changes).text;
}

function pick(places: readonly LocatedSpec[], from: string, name: string): LocatedSpec {
  const [first] = places;
  if (first === undefined) throw badInput(`${from} declares no cluster`);
  const same = places.find(({ document }) => document.name === name);
  if (same === undefined && places.length > 1) {
    throw badInput(
      `${from} declares ${places.length} clusters and none is named ${name}: specify a file with a single cluster`,
    );
  }
  return same ?? first;
}
