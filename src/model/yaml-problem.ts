import { shorten } from './shorten.ts';

/**
 * Reduces a YAML library error to one line. The library may quote everything after the error, and prints `undefined`
 * for a tag such as `!<constructor>` that is named after an Object property.
 */
export function yamlProblem({ message }: Error): string {
  const [line = ''] = message.split('\n');
  return shorten(line.replace(/^undefined used/, 'an unknown tag used'), 100);
}
