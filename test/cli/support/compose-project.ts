import { existsSync, readFileSync } from 'node:fs';
import { mkdir, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { parse } from 'yaml';
import { createCliHarness } from './cli-context.ts';

/** A Compose project in `My.Shop`, next to a specs directory, for the tests of `skep deploy`. */

/** No controller runs here, so a run that has written its files exits with 1. test/long/compose-project.test.ts goes on from there. */
export const WRITTEN = 1;

export const specOf = (name: string, provider = 'provider: simulated') =>
  `apiVersion: skep/v1alpha1\nkind: ClusterSpec\nmetadata:\n  name: ${name}\nspec:\n  managers: {count: 1}\n  ${provider} # my comment\n`;
export const PROJECT = {
  'compose.yaml': `services:
  web:
    image: web:\${TAG}
    ports: ["80:80"]
    volumes: ["./conf:/conf:ro", "./uploads:/srv/files"]
    secrets: [token]
  db: {image: postgres:17, ports: ["5432:5432"]}
secrets: {token: {file: token.txt}}
`,
  'compose.override.yaml': 'services: {web: {user: "1"}}',
  'conf/a.ini': 'a',
  'conf/local.ini': 'ignored',
  'conf/tls.pem': '-----BEGIN PRIVATE KEY-----',
  'token.txt': 'hunter2',
  '.env': 'TAG=1',
  '.gitignore': 'local.ini\n/uploads\n',
  'README.md': 'unused',
};

export async function aProject(files: Readonly<Record<string, string>> = {}, spec = specOf('prod')) {
  const answers: (string | null)[] = [];
  /** For the question about plain files, which most tests leave unanswered. */
  const volumeAnswers: string[] = [];
  const questions: string[] = [];
  async function ask(question: string): Promise<string | null> {
    questions.push(question);
    return (/only plain files|^Answer y or n/.test(question) ? volumeAnswers : answers).shift() ?? null;
  }
  const harness = await createCliHarness({ ask, env: { PATH: process.env.PATH } });
  async function put(directory: string, contents: Readonly<Record<string, string>>): Promise<void> {
    for (const [path, text] of Object.entries(contents)) {
      await mkdir(dirname(join(harness.dir, directory, path)), { recursive: true });
      await writeFile(join(harness.dir, directory, path), text);
    }
  }
  await put('My.Shop', { ...PROJECT, ...files });
  await put('clusters', { 'prod.yaml': spec });
  const path = (name: string): string => join(harness.dir, 'clusters', name);
  const read = (name: string): string => readFileSync(path(name), 'utf8');
  return {
    harness,
    answers,
    volumeAnswers,
    questions,
    put,
    path,
    read,
    spec: (cluster = 'prod') => parse(read(`${cluster}.yaml`)).spec,
    deploy: (...flags: string[]) => harness.run('deploy', 'prod', 'My.Shop', ...flags),
    output: () => harness.stdout.text() + harness.stderr.text(),
    isUntouched: () => read('prod.yaml') === spec && !existsSync(path('stacks')),
  };
}
