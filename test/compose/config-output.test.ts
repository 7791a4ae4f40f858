import { expect, it } from 'vitest';
import { firstChangedPath, parseConfigOutput } from '../../src/compose/config-output.ts';

/** As docker 28.2 prints them. */
it.each<[string, string, string]>([
  ['a commit hash that overflows a Go number', '12e4567', '12e4567'],
  ['a script that starts with a line break', '|2-\n    set -e\n    exec web', '\nset -e\nexec web'],
  ['a line break and one line with a leading space', '|2-\n     web', '\n web'],
  ['two line breaks', '|2+\n', '\n\n'],
  ['a script that starts with a space', '|2-\n     set -e\n    exec web', ' set -e\nexec web'],
  ['a script without either', '|-\n    set -e\n    exec web', 'set -e\nexec web'],
])('docker config output is parsed to the original value: %s', (_, printed, value) => {
  expect(parseConfigOutput(`web:\n  V: ${printed}\n`)).toEqual({ web: { V: value } });
});

it('a leading line break with spaces is distinguished from leading spaces by the source files', () => {
  const printed = 'V: |2-\n   set -e\n  exec web\n';
  expect(parseConfigOutput(printed, ['\n set -e\nexec web'])).toEqual({ V: '\n set -e\nexec web' });
  expect(parseConfigOutput(printed, ['\n set $'])).toEqual({ V: '\n set -e\nexec web' });
  expect(parseConfigOutput(printed, ['\n set'])).toEqual({ V: ' set -e\nexec web' });
});

it('the first value that docker alters is reported, ignoring values that skep does not pass on', () => {
  const before =
    'version: "3.8"\nservices:\n  web:\n    env_file:\n      - ./a.env\n    command:\n      - a\n      - b\n';
  const after = 'version: "3.13"\nservices:\n  web:\n    command:\n      - a\n      - b\n';
  expect(firstChangedPath(before, after)).toBeNull();
  expect(firstChangedPath(before, after.replace('- b', '- "b"'))).toBe('services.web.command.1');
  expect(firstChangedPath("V: 'a\u2028  b'\n", "V: 'a\u2028  b'\n"), 'a line for Go, and for nobody else').toBe('V');
});
