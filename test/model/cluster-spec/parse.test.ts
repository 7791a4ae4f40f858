import { describe, expect, it } from 'vitest';
import { parseFile } from '../../../src/model/cluster-spec/parse.ts';
import { clusterNameSchema } from '../../../src/model/cluster-spec/schema.ts';
import { GOOD } from './example-spec.ts';

/** `line:column message` of everything wrong with a text, file or document. */
function errorsOf(text: string): string[] {
  const { documents, errors } = parseFile('edge.yaml', text);
  return [...errors, ...documents.flatMap((d) => d.errors)].map((c) => `${c.line}:${c.column} ${c.message}`);
}

function change(from: string, to: string): string {
  expect(GOOD).toContain(from);
  return GOOD.replace(from, to);
}

describe('a directory named stacks', () => {
  it('may hold compose files without errors, and existing cluster specs', () => {
    const nothing = { documents: [], errors: [] };
    expect(parseFile('stacks/shop/compose.yaml', 'services: {web: {image: [')).toEqual(nothing);
    expect(parseFile('old/stacks/edge.yaml', GOOD).documents[0]?.name).toBe('edge');
    expect(parseFile('stacks.yaml', 'services: {}').documents).toHaveLength(1);
  });
});

describe('a valid file', () => {
  it('yields a spec with all defaults filled in', () => {
    const [document, ...more] = parseFile('edge.yaml', GOOD).documents;
    expect(more).toEqual([]);
    expect(document).toMatchObject({ name: 'edge', line: 1, errors: [], warnings: [] });
    expect(document?.spec?.spec).toMatchObject({
      deletionPolicy: 'Delete',
      swarm: { dataPathPort: 4789 },
      rollout: { drainTimeout: '5m', onDrainTimeout: 'Pause' },
      simulated: { bootTime: '2s' },
    });
  });

  it("leaves a pool's rollout settings as written, so that unset fields are inherited", () => {
    const workers = parseFile('edge.yaml', GOOD).documents[0]?.spec?.spec.workers;
    expect(workers?.map((pool) => pool.rollout)).toEqual([{}, { drainTimeout: '30m' }]);
  });

  it.each(['{maxSurge: 0, maxUnavailable: 1}', '{maxSurge: 10%}', '{maxUnavailable: 50%}'])(
    'accepts the rollout settings %s',
    (rollout) => expect(errorsOf(change('rollout: {drainTimeout: 5m}', `rollout: ${rollout}`))).toEqual([]),
  );

  it.each(['', '# nothing\n', '---\n---\n# nothing\n', '\uFEFF'])('has no specs when it is empty: %j', (text) => {
    expect(parseFile('edge.yaml', text)).toEqual({ documents: [], errors: [] });
  });

  it('gives each document its own line number, and keeps valid ones beside invalid ones', () => {
    const { documents } = parseFile('edge.yaml', `# first\n${GOOD}---\n${change('count: 3', 'count: 4')}`);
    expect(documents.map((d) => [d.line, d.spec !== null, d.errors.map((c) => c.line)])).toEqual([
      [2, true, []],
      [29, false, [41]],
    ]);
  });

  it('warns about a single manager', () => {
    expect(parseFile('edge.yaml', change('count: 3', 'count: 1')).documents[0]?.warnings[0]).toMatch(/no loss/);
  });

  it('normalizes negative zero, so that equal specs serialize identically', () => {
    const count = parseFile('edge.yaml', change('count: 2', 'count: -0')).documents[0]?.spec?.spec.workers[0]?.count;
    expect(Object.is(count, 0)).toBe(true);
  });

  it('may use anchors', () => {
    const text = change('nodeLabels: {tier: web}', 'nodeLabels: &l {tier: web}').replace(
      'count: 1\n',
      'count: 1\n      nodeLabels: *l\n',
    );
    expect(parseFile('edge.yaml', text).documents[0]?.spec?.spec.workers[1]?.nodeLabels).toEqual({ tier: 'web' });
  });

  it('may use merge keys (`<<`): its own keys win, then earlier mappings', () => {
    const text = change('nodeLabels: {tier: web}', 'nodeLabels: &l {tier: web, disk: ssd}').replace(
      'count: 1\n',
      'count: 1\n      nodeLabels: {<<: [{disk: nvme}, *l], tier: db}\n',
    );
    const labels = parseFile('edge.yaml', text).documents[0]?.spec?.spec.workers[1]?.nodeLabels;
    expect(labels).toEqual({ tier: 'db', disk: 'nvme' });
    expect(errorsOf(text.replace('disk: nvme', 'disk: 1'))[0]).toMatch(/nodeLabels.disk: expected a string/);
  });

  it.each(['---\n\uFEFF', '\uFEFF---\n', '...\n\uFEFF'])(
    'may be concatenated from files with a byte order mark: %j',
    (between) => {
      const text = `\uFEFF${GOOD}${between}${change('name: edge', 'name: lab')}`;
      expect(errorsOf(text)).toEqual([]);
      expect(parseFile('edge.yaml', text).documents.map(({ name }) => name)).toEqual(['edge', 'lab']);
    },
  );

  it('counts columns without the byte order mark, and CRLF as one line break', () => {
    expect(errorsOf(`\uFEFF${change('kind: ClusterSpec', 'kind: Cluster')}`.replaceAll('\n', '\r\n'))).toEqual([
      '2:7 kind: "Cluster" is not allowed (allowed: ClusterSpec)',
    ]);
  });
});

describe('the cluster name', () => {
  it.each([
    ['is known when the rest is invalid', change('count: 3', 'count: 2'), 'edge'],
    ['is known when the rest is not YAML', `${GOOD}: :\n  }`, 'edge'],
    ['is unknown when it is invalid itself', change('name: edge', 'name: Edge'), null],
    ['is unknown when it appears twice', change('name: edge', 'name: edge\n  name: other'), null],
  ])('%s', (_, text, name) => {
    const [document] = parseFile('edge.yaml', text).documents;
    expect(document?.spec).toBeNull();
    expect(document?.name).toBe(name);
  });

  it('leaves room for host names under 63 characters', () => {
    const longest = 'x'.repeat(36);
    expect(clusterNameSchema.safeParse(longest).success).toBe(true);
    expect(clusterNameSchema.safeParse(`${longest}x`).success).toBe(false);
    expect(`${longest}-${'p'.repeat(20)}-abcd`.length).toBeLessThanOrEqual(63);
  });
});

describe('validation errors', () => {
  it('are all reported at once, in file order', () => {
    const text = change('count: 3', 'count: three').replace('local:', 'locl:').replace('zones: [a]', 'zones: [z]');
    expect(errorsOf(text).map((line) => line.split(' ')[0])).toEqual(['13:12', '17:15', '23:3']);
  });

  it.each([
    ['a compose file', 'services:\n  web: {image: nginx}\n'],
    ['a manifest', 'apiVersion: v1\nkind: Service\nmetadata: {name: edge}\n'],
    ["a chart's values", 'replicas: 1\nimage: nginx\n'],
  ])('are a single error for %s, which is not a ClusterSpec', (_, text) => {
    expect(errorsOf(text)).toEqual([expect.stringMatching(/^1:1 this is not a ClusterSpec/)]);
  });

  it('are only counted beyond the first hundred', () => {
    const lines = errorsOf(`${GOOD}${Array.from({ length: 150 }, (_, i) => `k${i}: 1`).join('\n')}`);
    expect(lines).toHaveLength(101);
    expect(lines.at(-1)).toMatch(/and 50 more$/);
  });
});

describe('an unresolved merge conflict', () => {
  const conflict = change('    count: 3', '<<<<<<< HEAD\n    count: 3\n=======\n    count: 5\n>>>>>>> more');
  it.each([
    ['\n', conflict],
    ['\r\n', conflict.replaceAll('\n', '\r\n')],
  ])('is the only error reported, with its line number, for line ending %j', (_, text) => {
    const line = conflict.split('\n').indexOf('<<<<<<< HEAD') + 1;
    expect(errorsOf(text)).toEqual([expect.stringMatching(`^${line}:1 unresolved merge conflict`)]);
    expect(parseFile('edge.yaml', text).documents).toMatchObject([{ name: 'edge', spec: null }]);
  });
});

describe('a stray character from a chat, editor or word processor', () => {
  const line = (text: string, part: string) => text.split('\n').findIndex((each) => each.includes(part)) + 1;
  const afterColon = change('count: 3', 'count:\u00a03');
  const indented = change('    count: 3', '\u2003\u2003count: 3');
  const inKey = change('{env: prod}', '{env:\u00a0prod}');
  const tabbed = change('    count: 3', '\tcount: 3');
  it.each([
    ['a Markdown code fence', `\`\`\`yaml\n${GOOD}\`\`\`\n`, '1:1 unexpected Markdown code fence'],
    ['a no-break space', afterColon, `${line(afterColon, '\u00a0')}:11 found a no-break space \\(U\\+00A0\\)`],
    ['a wide space', indented, `${line(indented, '\u2003')}:1 found an invisible character \\(U\\+2003\\)`],
    ['a no-break space after a key', inKey, `${line(inKey, '\u00a0')}:16 found a no-break space`],
    ['a tab', tabbed, `${line(tabbed, '\t')}:1 tab used for indentation`],
  ])('is the only error reported, with its position: %s', (_, text, error) => {
    expect(errorsOf(text)).toEqual([expect.stringMatching(`^${error}`)]);
  });

  it('is allowed inside a string', () => {
    const text = change('name: edge', 'name: edge\n  annotations: {note: "far:\u00a010\u00a0km"}');
    expect(errorsOf(text)).toEqual([]);
    expect(errorsOf(text.replace('count: 3', 'count: 2'))).toEqual([expect.stringMatching(/managers.count/)]);
  });

  it('does not affect a commit hash of digits and an e, which YAML parses as infinity', () => {
    const text = GOOD.replace('{env: prod}', '{env: 12e4567}');
    expect(parseFile('edge.yaml', text).documents[0]?.spec?.metadata.labels).toEqual({ env: '12e4567' });
  });
});
