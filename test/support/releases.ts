import type { SourceCommit, StackSource } from '../../src/model/stack-source.ts';
import { encodeFile } from '../../src/spec-files/delivery/cluster-files.ts';

/** Releases of the stack `shop`, which builds the service `web`. */

const SHOP_FILES = 'compose: [stacks/shop/compose.yaml], env: stacks/shop/.env';

export const shopEntry = (more = 'released: true'): string => `{name: shop, format: Compose, ${SHOP_FILES}, ${more}}`;

const shopCompose = (version: number): string => `services:
  web:
    build: .
    environment: {VERSION: "${version}", KEY: $KEY}
    secrets: [token]
    healthcheck: {test: [CMD, check]}
    deploy: {replicas: 2}
  cache: {image: "memcached:1"}
secrets: {token: {file: token.txt}}
`;

/** By path relative to the spec. */
export const shopFiles = (version: number): Record<string, string> => ({
  'stacks/shop/compose.yaml': shopCompose(version),
  'stacks/shop/.env': 'KEY=swordfish\n',
  'stacks/shop/token.txt': 'hunter2',
});

export const aCommit = (version: number, over: Partial<SourceCommit> = {}): SourceCommit => ({
  commit: String(version).repeat(40),
  subject: `Version ${version}`,
  author: 'Ben',
  isDirty: false,
  ...over,
});

export function aRelease(version: number, over: Partial<StackSource> = {}, image = `example.com/web:${version}`) {
  const files = Object.entries(shopFiles(version)).map(([path, text]) => [path, encodeFile(text)]);
  const release: StackSource = {
    format: 1,
    entry: { compose: ['stacks/shop/compose.yaml'], env: 'stacks/shop/.env', built: { web: image } },
    files: Object.fromEntries(files),
    origin: {},
    commit: aCommit(version),
    imageCommits: { web: over.commit ?? aCommit(version) },
    releasedBy: 'ci',
    releasedAt: version,
    ...over,
  };
  return release;
}
