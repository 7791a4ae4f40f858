// The module hook with which Node loads TypeScript. `typescript.mjs` registers it.
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { transformSync } from 'rolldown/utils';

const OPTIONS = { tsconfig: false, sourcemap: true, jsx: { importSource: 'hono/jsx' } };

export function load(url, context, nextLoad) {
  if (!/^file:[^?]*\.tsx?(\?|$)/.test(url)) return nextLoad(url, context);
  const path = fileURLToPath(url);
  const { code, map, errors } = transformSync(path, readFileSync(path, 'utf8'), OPTIONS);
  if (errors.length > 0) throw errors[0];
  const inline = Buffer.from(JSON.stringify({ ...map, sourcesContent: undefined })).toString('base64');
  const source = `${code}\n//# sourceMappingURL=data:application/json;base64,${inline}`;
  return { format: 'module', shortCircuit: true, source };
}
