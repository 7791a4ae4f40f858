import { join } from 'node:path';
import { badInput } from '../base/exit.ts';
import type { ProviderKind } from '../model/ids.ts';
import type { Paths } from '../model/paths.ts';
import { changeText, type SpecEdit, sizeChange } from './change-spec.ts';
import { withEditorComment } from './editor-schema.ts';
import { allLocatedSpecs, formatValidationErrors, type LocatedSpec, readSpecArgument } from './spec-files.ts';
import { documentSpans, setInText, valueIn } from './yaml-edit/yaml-text.ts';

export interface NewSpecOptions {
  readonly name: string;
  /** If null, the provider is local, or that of the `from` file. Never defaults to simulated. */
  readonly provider: ProviderKind | null;
  readonly managers: number | null;
  /** Nodes of the first worker pool. */
  readonly size: number | null;
  /** The file to copy the spec from. If null, a minimal spec is generated. */
  readonly from: string | null;
  readonly changes: readonly SpecEdit[];
  /** For all pools. */
  readonly instanceType?: string | undefined;
}

/** The text of a new spec, which has been neither validated nor saved. */
export interface SpecDraft {
  readonly name: string;
  readonly path: string;
  readonly shown: string;
  readonly text: string;
}

/** Drafts `<specs>/<name>.yaml`. */
export async function draftSpec(options: NewSpecOptions, paths: Paths, cwd: string): Promise<SpecDraft> {
  const { name, from, instanceType } = options;
  const initialText = from === null ? minimalSpec(options) : await copySpecFrom(from, options, cwd);
  const { text } = changeText(initialText, name, options.changes);
  const typed = instanceType ? changeText(text, name, instanceTypeChanges(text, instanceType)).text : text;
  return {
    name,
    path: join(paths.specs, `${name}.yaml`),
    shown: `${name}.yaml`,
    text: withEditorComment(typed, paths),
  };
}

function instanceTypeChanges(text: string, value: string): readonly SpecEdit[] {
  const [span] = documentSpans(text);
  const workers = span && valueIn(text, span, 'spec.workers');
  const pools = ['managers', ...(Array.isArray(workers) ? workers : []).map((_, i) => `workers[${i}]`)];
  return pools.map((pool) => ({ path: `spec.${pool}.machine.instanceType`, value }));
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
async function copySpecFrom(from: string, options: NewSpecOptions, cwd: string): Promise<string> {
  const { file, document } = selectSpec(allLocatedSpecs(await readSpecArgument(from, cwd)), from, options.name);
  const { spec } = document;
  if (spec === null) throw badInput(formatValidationErrors(document.errors).join('\n'));
  const sourceSpan = documentSpans(file.text).find(({ name }) => name === document.name);
  if (sourceSpan === undefined) throw badInput(`${from}: metadata.name is not plain text`);
  const isFirst = documentSpans(file.text)[0]?.name === sourceSpan.name;
  const chunk = file.text.slice(isFirst ? 0 : sourceSpan.start, sourceSpan.end).replace(/^---[ \t]*\n/, '');
  const [span] = documentSpans(chunk);
  if (span === undefined) throw badInput(`${from} declares no cluster`);
  const changes: SpecEdit[] = [];
  if (options.provider !== null) changes.push({ path: 'spec.provider', value: options.provider });
  if (options.managers !== null) changes.push({ path: 'spec.managers.count', value: options.managers });
  if (options.size !== null) changes.push(sizeChange(spec, options.size));
  return changeText(setInText(chunk, span, 'metadata.name', options.name).text, options.name, changes).text;
}

function selectSpec(candidates: readonly LocatedSpec[], from: string, name: string): LocatedSpec {
  const [first] = candidates;
  if (first === undefined) throw badInput(`${from} declares no cluster`);
  const sameName = candidates.find(({ document }) => document.name === name);
  if (sameName === undefined && candidates.length > 1) {
    throw badInput(
      `${from} declares ${candidates.length} clusters and none is named ${name}: specify a file with a single cluster`,
    );
  }
  return sameName ?? first;
}
