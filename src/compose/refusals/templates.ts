/** Checks templates such as `{{.Node.Hostname}}`, which swarm managers validate before accepting a service. Pure. */

/** The fields in swarmkit's `template/context.go`. */
const FIELDS = [
  'Service.ID',
  'Service.Name',
  'Service.Labels',
  'Node.ID',
  'Node.Hostname',
  'Node.Platform',
  'Node.Platform.Architecture',
  'Node.Platform.OS',
  'Task.ID',
  'Task.Name',
  'Task.Slot',
];

/** An action may contain braces inside quotes and comments. */
const ACTION = /\{\{((?:\/\*[\s\S]*?\*\/|"(?:\\.|[^"\\])*"|`[^`]*`|'[^']*'|[^"`'{}])*)\}\}/g;

/** Only plain field references are checked. Other expressions are left to Docker. */
const PLAIN_FIELD = /^-?\s*\.([\w.]+)\s*-?$/;

export function templateProblem(text: string): string | null {
  if (text.replace(ACTION, '').includes('{{')) return '{{ has no closing }}';
  for (const [, action = ''] of text.matchAll(ACTION)) {
    const field = PLAIN_FIELD.exec(action)?.[1];
    if (field !== undefined && !FIELDS.includes(field) && !/^(Service|Node|Task)$/.test(field))
      return `.${field} is not one of ${FIELDS.map((name) => `.${name}`).join(', ')}`;
  }
  return null;
}
