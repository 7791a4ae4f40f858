import { type Document, isScalar, type LineCounter } from 'yaml';
import { type ClusterName, PROVIDER_KINDS } from '../ids.ts';
import { TRAITS } from '../provider-traits.ts';
import type { SpecValidationError } from '../validation-error.ts';
import { yamlProblem } from '../yaml-problem.ts';
import { compose, MAX_DEPTH } from './compose.ts';
import { validateAcrossFields } from './cross-field.ts';
import { offsetAt, pathText } from './document-path.ts';
import { findEditingArtifact } from './editing-artifacts.ts';
import { type Located, locate } from './locate.ts';
import { reportSchemaIssues } from './messages.ts';
import { type ClusterSpec, clusterNameSchema, clusterSpecSchema } from './schema.ts';
import { bytesToText, checkText, type Text } from './text.ts';
import { warningsOf } from './warnings.ts';

export interface ParsedFile {
  readonly documents: readonly ParsedDocument[];
  /** File-level errors: size, encoding or nesting. If there are any, there are no documents. */
  readonly errors: readonly SpecValidationError[];
  /** Names that occur in the file without declaring a cluster: in comments, or as the names of other resources. */
  readonly mentions?: readonly string[];
}

/** A document is valid if `spec` is set and `errors` is empty. */
export interface ParsedDocument {
  /**
   * May be known even if the rest is invalid. Null if the name is unreadable or invalid, or the document is not a
   * ClusterSpec.
   */
  readonly name: ClusterName | null;
  /**
   * `other`: the document is something else (a Compose file, a manifest, Helm values). `unsure`: it is invalid YAML or
   * names no cluster, so it could be any cluster's spec. Omitted if it is the ClusterSpec of `name`.
   */
  readonly kind?: 'other' | 'unsure';
  /** The 1-based line on which the content starts. */
  readonly line: number;
  readonly spec: ClusterSpec | null;
  /** In file order. */
  readonly errors: readonly SpecValidationError[];
  readonly warnings: readonly string[];
}

interface LocatedError {
  /** Offset into the text. */
  readonly offset: number;
  readonly message: string;
}

/** The only error reported for a document that is not a ClusterSpec. Others would be irrelevant. */
const NOT_A_CLUSTER_SPEC =
  'this is not a ClusterSpec (expected apiVersion skep/v1alpha1 and kind ClusterSpec): other YAML files belong below a directory named stacks';

/** The maximum number of errors listed per document. The rest are only counted. */
const MAX_ERRORS_PER_DOCUMENT = 100;

/**
 * Files under a `stacks` directory are Compose files and their assets. A ClusterSpec there is still parsed, so that its
 * cluster does not appear deleted.
 */
const isStackFile = (path: string, text: string): boolean =>
  path.split('/').slice(0, -1).includes('stacks') && !text.includes('ClusterSpec');

/**
 * Parses a file and returns all its errors. Pure, and accepts any input. Crafted input can take seconds, so the loop
 * parses in a thread that it can terminate (`controller/loop/parse-worker.ts`).
 */
export function parseFile(path: string, content: string | Uint8Array): ParsedFile {
  const checked: Text = typeof content === 'string' ? checkText(path, content) : bytesToText(path, content);
  if (!checked.ok) return { documents: [], errors: [checked.error] };
  if (isStackFile(path, checked.text)) return { documents: [], errors: [] };
  const { documents, lines, tooDeepAt } = compose(checked.text);
  if (tooDeepAt !== null) {
    const message = `nested too deeply (allowed: ${MAX_DEPTH} levels)`;
    return { documents: [], errors: [validationErrorAt(path, lines, tooDeepAt, message)] };
  }
  const parsed = documents
    .filter((document) => !isEmpty(document))
    .map((document) => parseDocument(path, document, lines, checked.text));
  const mentions = [...new Set([...namesInComments(checked.text), ...parsed.flatMap(({ mention }) => mention ?? [])])];
  return {
    documents: parsed.map(({ mention: _, ...document }) => document),
    errors: [],
    ...(mentions.length > 0 && { mentions }),
  };
}

/** Names in comments such as `# name: demo`, as in a document that was commented out. */
function namesInComments(text: string): readonly string[] {
  const comments = text.match(/^[ \t]*#.*$/gm) ?? [];
  return comments.flatMap((line) =>
    [...line.matchAll(/\bname["']?: *["']?([a-z0-9-]+)/g)].flatMap(([, name]) => name ?? []),
  );
}

function parseDocument(
  path: string,
  document: Document.Parsed,
  lines: LineCounter,
  text: string,
): ParsedDocument & { readonly mention?: string } {
  const findings: LocatedError[] = [];
  const report = (offset: number, message: string) => void findings.push({ offset, message });
  for (const error of [...document.errors, ...document.warnings]) {
    report(error.pos[0], `invalid YAML: ${yamlProblem(error)}`);
  }
  if (document.directives?.yaml.explicit && document.directives.yaml.version !== '1.2') {
    report(document.range[0], `YAML ${document.directives.yaml.version} (allowed: 1.2)`);
  }
  const root = locate(document, report);
  const checked = clusterSpecSchema.safeParse(withDeletionPolicy(root.value));
  if (document.errors.length === 0) {
    // After a YAML syntax error the library guesses the rest, so further errors would be unreliable.
    if (!checked.success) reportSchemaIssues(checked.error.issues, root, report);
    validateAcrossFields(root, (fieldPath, message) =>
      report(offsetAt(root, fieldPath), `${pathText(fieldPath)}: ${message}`),
    );
  }
  const artifact = findEditingArtifact(
    text,
    document,
    findings.map(({ message }) => message),
  );
  const isValid = checked.success && findings.length === 0 && artifact === null;
  const name = nameOf(root);
  const isOther = document.errors.length === 0 && isSomethingElse(root.value, name);
  const isUnsure = document.errors.length > 0 || name === null;
  const reported = isOther ? [{ offset: root.offset, message: NOT_A_CLUSTER_SPEC }] : findings;
  return {
    name: isOther ? null : name,
    ...(isOther ? { kind: 'other', ...(name && { mention: name }) } : isUnsure && { kind: 'unsure' }),
    line: lines.linePos(root.offset).line,
    spec: isValid ? checked.data : null,
    errors: toValidationErrors(path, lines, artifact === null ? reported : [artifact]),
    warnings: isValid ? warningsOf(checked.data) : [],
  };
}

/**
 * Whether `apiVersion` and `kind` identify the document as something else. A document that has a name but neither field
 * is treated as an incomplete ClusterSpec.
 */
function isSomethingElse(value: unknown, name: ClusterName | null): boolean {
  if (!isMapping(value)) return true;
  const { apiVersion, kind } = value;
  if (apiVersion === undefined && kind === undefined) return name === null;
  const matches = (field: unknown, pattern: RegExp): boolean => typeof field === 'string' && pattern.test(field);
  return !matches(apiVersion, /^skep\b/i) && !matches(kind, /^ClusterSpec$/i);
}

/** Fills in the default of `deletionPolicy`, which depends on the provider. */
function withDeletionPolicy(value: unknown): unknown {
  const { spec } = (isMapping(value) ? value : {}) as { spec?: unknown };
  if (!isMapping(spec) || 'deletionPolicy' in spec) return value;
  const kind = PROVIDER_KINDS.find((candidate) => candidate === spec.provider);
  return kind ? { ...(value as object), spec: { ...spec, deletionPolicy: TRAITS[kind].deletionPolicy } } : value;
}

const isMapping = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

/** The cluster name that a document declares, even if it is otherwise invalid. */
function nameOf(root: Located): ClusterName | null {
  const metadata = root.entries?.get('metadata');
  const name = metadata?.node.entries?.get('name');
  if (metadata === undefined || name === undefined || metadata.repeated || name.repeated) return null;
  const checked = clusterNameSchema.safeParse(name.node.value);
  return checked.success ? (checked.data as ClusterName) : null;
}

/** Whether there is nothing between two `---`, or only comments. */
function isEmpty({ contents, errors, warnings }: Document.Parsed): boolean {
  if (errors.length > 0 || warnings.length > 0) return false;
  return contents === null || (isScalar(contents) && contents.source === '' && contents.value === null);
}

function toValidationErrors(
  path: string,
  lines: LineCounter,
  findings: readonly LocatedError[],
): readonly SpecValidationError[] {
  const sorted = [...findings].sort((a, b) => a.offset - b.offset);
  const shown = sorted
    .slice(0, MAX_ERRORS_PER_DOCUMENT)
    .map(({ offset, message }) => validationErrorAt(path, lines, offset, message));
  const next = sorted[MAX_ERRORS_PER_DOCUMENT];
  if (next !== undefined)
    shown.push(validationErrorAt(path, lines, next.offset, `and ${sorted.length - MAX_ERRORS_PER_DOCUMENT} more`));
  const texts = new Set<string>();
  return shown.filter(({ line, column, message }) => {
    const text = `${line}:${column}:${message}`; // an aliased node is reported once per use
    return texts.size < texts.add(text).size;
  });
}

function validationErrorAt(path: string, lines: LineCounter, offset: number, message: string): SpecValidationError {
  const { line, col } = lines.linePos(offset);
  return { path, line: Math.max(1, line), column: Math.max(1, col), message };
}
