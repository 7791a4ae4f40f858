import { describe, expect, it } from 'vitest';
import { changeText, parseChanges } from '../../../src/spec-files/change-spec.ts';
import { removeDocument } from '../../../src/spec-files/yaml-edit/remove-document.ts';
import { documentSpans } from '../../../src/spec-files/yaml-edit/yaml-text.ts';

const FILE = `# yaml-language-server: $schema=x.json
# The shop.
apiVersion: skep/v1alpha1
kind: ClusterSpec
metadata: {name: shop, labels: {env: prod}} # flow
spec:
  provider: local
  managers:
    count: 1   # odd
  # the workers
  workers:
  - name: web # front
    count: 2
  - name: db
    count: 1
# end of shop
---
# The lab.
apiVersion: skep/v1alpha1
kind: ClusterSpec
metadata:
    name: lab
spec:
    provider: "simulated"
    managers: {count: 1}
---
apiVersion: skep/v1alpha1
kind: ClusterSpec
metadata: {name: spare}
spec: {provider: simulated, managers: {count: 1}}
`;

const change = (name: string, path: string, value: unknown) => changeText(FILE, name, [{ path, value }]);

/** Lines of the first text that the second lacks, and the other way round. */
function difference(before: string, after: string): string[] {
  const [old, now] = [before.split('\n'), after.split('\n')];
  return [
    ...old.filter((l) => !now.includes(l)).map((l) => `-${l}`),
    ...now.filter((l) => !old.includes(l)).map((l) => `+${l}`),
  ];
}

describe('setting a value', () => {
  it.each([
    ['shop', 'spec.managers.count', 3, ['-    count: 1   # odd', '+    count: 3   # odd']],
    ['shop', 'workers.db.count', 0, ['-    count: 1', '+    count: 0']],
    ['lab', 'spec.provider', 'local', ['-    provider: "simulated"', '+    provider: "local"']],
    ['lab', 'managers.count', 3, ['-    managers: {count: 1}', '+    managers: {count: 3}']],
    [
      'shop',
      'metadata.labels.env',
      'test',
      ['-metadata: {name: shop, labels: {env: prod}} # flow', '+metadata: {name: shop, labels: {env: test}} # flow'],
    ],
  ])('replaces a scalar in place: %s %s', (name, path, value, expected) => {
    expect(difference(FILE, change(name, path, value).text)).toEqual(expected);
  });

  it.each([
    ['count: 2 # never below 2', 'count', { min: 2, max: 6 }, 'count: {min: 2, max: 6} # never below 2'],
    ['count: {min: 2, max: 6}   # as asked', 'count', 3, 'count: 3   # as asked'],
    ['zones: [a, b]   # both', 'zones', ['a', 'c'], 'zones: [a, c]   # both'],
    ['zones: # both\n    - a\n    - b # late\n  x: 1', 'zones', ['c'], 'zones: # both\n    - c\n  x: 1'],
    ['zones:\n    - a\n    - b\n  x: 1', 'zones', [], 'zones: []\n  x: 1'],
    ['web: {count: 2}   # note', 'web.size', { a: 1 }, 'web: {count: 2, size: {a: 1}}   # note'],
    ['web: {}   # note', 'web.size', 1, 'web: {size: 1}   # note'],
  ])('preserves comments and all other lines: %s', (before, path, value, after) => {
    const around = (text: string) =>
      `metadata: {name: a}   # odd\nspec:   # note\n  ${text}\n  last:   yes # as it was\n`;
    expect(changeText(around(before), 'a', [{ path: `spec.${path}`, value }]).text).toBe(around(after));
  });

  it("adds missing keys in the document's style, and leaves other documents unchanged", () => {
    const { text } = change('shop', 'spec.rollout.drainTimeout', '5m');
    expect(difference(FILE, text)).toEqual(['+  rollout:', '+    drainTimeout: 5m']);
    expect(text.slice(text.indexOf('---'))).toBe(FILE.slice(FILE.indexOf('---')));
    const lab = change('lab', 'workers', [{ name: 'web', count: 2 }]);
    expect(difference(FILE, lab.text)).toEqual(['+    workers:', '+        - name: web', '+          count: 2']);
  });

  it('reports the old and new values', () => {
    expect(change('shop', 'workers[0].count', 5).edits).toMatchObject([
      { path: 'spec.workers[0].count', before: 2, after: 5 },
    ]);
    expect(change('shop', 'spec.paused', true).edits).toMatchObject([
      { path: 'spec.paused', before: undefined, after: true },
    ]);
  });

  it('lists the pools when the given pool does not exist', () => {
    expect(() => change('shop', 'workers.wbe.count', 5)).toThrow('wbe does not exist (available: web, db)');
  });

  it('quotes a string that would be parsed as another type', () => {
    expect(change('shop', 'spec.engine.version', '28.5').text).toContain('version: "28.5"');
    expect(
      changeText('metadata: {name: a}\nspec: {x: b}\n', 'a', [{ path: 'spec.x', value: 'yes: no' }]).text,
    ).toContain('x: "yes: no"');
  });

  it.each(['engine.version', 'spec.engine.version'])('keeps the digits of %s, which is never a number', (path) => {
    const valuesOf = (...values: string[]) =>
      parseChanges(values.map((value) => ({ path, value }))).map(({ value }) => value);
    expect(valuesOf('29.10', '"29.10"', '29.10.2', 'null')).toEqual(['29.10', '29.10', '29.10.2', null]);
  });

  it('parses values as YAML, and refuses to change the cluster name', () => {
    expect(parseChanges([{ path: 'a', value: '["8080:80"]' }])).toEqual([{ path: 'a', value: ['8080:80'] }]);
    expect(() => parseChanges([{ path: 'metadata.name', value: 'b' }])).toThrow('the first argument of create');
  });
});

describe('a value shared through an anchor', () => {
  const SHARED = `metadata: {name: shop}
spec:
  managers:
    count: &n 3    # odd
  workers:
    - &web
      name: web
      count: *n   # as many
      nodeLabels: &labels {tier: front}
    - <<: *web
      name: db
    - name: mail
      count: *n
      nodeLabels: *labels
`;
  const set = (path: string, value: unknown) => difference(SHARED, changeText(SHARED, 'shop', [{ path, value }]).text);

  it('is replaced at its anchor, and its aliases are expanded to the old value', () => {
    expect(set('managers.count', 5)).toEqual([
      '-    count: &n 3    # odd',
      '-      count: *n   # as many',
      '-      count: *n',
      '+    count: &n 5    # odd',
      '+      count: 3   # as many',
      '+      count: 3',
    ]);
    const { edits } = changeText(SHARED, 'shop', [{ path: 'workers.mail.count', value: 1 }]);
    expect(edits).toMatchObject([{ before: 3, after: 1 }]);
  });

  it('is overridden where an alias or merge key supplied it', () => {
    expect(set('workers.mail.count', 1)).toEqual(['-      count: *n', '+      count: 1']);
    expect(set('workers.db.count', 1)).toEqual(['+      count: 1']);
  });

  it.each(['workers.web.count', 'workers.mail.nodeLabels.tier', 'workers.web.nodeLabels'])(
    'is refused with an explanation when other values would change with it: %s',
    (path) => expect(() => set(path, path.endsWith('Labels') ? {} : 'x')).toThrow('expand the alias first'),
  );
});

describe('rewriting a document', () => {
  it('preserves the spaces before comments', () => {
    const text = 'metadata: {name: a}\nspec:\n  workers: [{name: web}]     # flow\n  paused: true   # why\n';
    const { text: now } = changeText(text, 'a', [{ path: 'workers', value: [{ name: 'db' }] }]);
    expect(now).toContain('paused: true   # why');
    expect(now).toContain('name: db');
  });

  it('adds nested keys under an empty key, but not under a scalar', () => {
    const text = 'metadata: {name: a}\nspec:\n  rollout:\n  paused: true\n';
    const set = (path: string) => changeText(text, 'a', [{ path, value: '5m' }]).text;
    expect(set('rollout.drainTimeout')).toContain('  rollout:\n    drainTimeout: 5m\n');
    expect(() => set('paused.x')).toThrow('its parent key has a scalar value');
  });

  it('preserves CRLF line endings', () => {
    const windows = FILE.replaceAll('\n', '\r\n');
    for (const [path, value] of [
      ['managers.count', 3],
      ['paused', true],
      ['workers', []],
    ] as const) {
      const { text } = changeText(windows, 'shop', [{ path, value }]);
      expect(text).toBe(changeText(FILE, 'shop', [{ path, value }]).text.replaceAll('\n', '\r\n'));
    }
  });
});

describe('removing a document', () => {
  const without = (name: string, text = FILE) => {
    const spans = documentSpans(text);
    const span = spans.find((found) => found.name === name);
    return span ? removeDocument(text, spans, span) : 'not found';
  };

  it('removes only that document, and preserves the comments of the others', () => {
    const [shop, lab, spare] = [FILE.indexOf('---'), FILE.lastIndexOf('---'), FILE.length];
    expect(without('lab')).toBe(FILE.slice(0, shop) + FILE.slice(lab, spare));
    expect(without('spare')).toBe(FILE.slice(0, lab));
  });

  it('preserves the file header', () => {
    expect(without('shop')).toBe(`# yaml-language-server: $schema=x.json\n${FILE.slice(FILE.indexOf('---'))}`);
    const licence = `# Licence\n\n# of a\nmetadata: {name: a}\n---\nmetadata: {name: b}\n`;
    expect(without('a', licence)).toBe('# Licence\n\n---\nmetadata: {name: b}\n');
    const windows = licence.replaceAll('\n', '\r\n');
    expect(without('a', windows)).toBe('# Licence\r\n\r\n---\r\nmetadata: {name: b}\r\n');
  });

  it('leaves nothing of a single-document file', () => {
    expect(without('a', '# a\nmetadata: {name: a}\n')).toBeNull();
  });
});
