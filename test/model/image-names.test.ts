import { describe, expect, it } from 'vitest';
import { imageLabelsOf, withImageLabels } from '../../src/model/image-names.ts';

const image = (digit: string): string => `127.0.0.1:0/shop/amd64:${digit.repeat(16)}`;
const commit = '4e1a9c2f'.repeat(5);
const labels = imageLabelsOf({
  [image('a')]: { commit },
  [image('b')]: { commit },
  [image('c')]: { commit, isDirty: true },
});

describe('text', () => {
  it.each([
    [`image ${image('a')} → ${image('c')}`, 'image 4e1a9c2f → 4e1a9c2f+dirty'],
    [`image ${image('a')} → ${image('b')}`, 'image 4e1a9c2f → 4e1a9c2f, rebuilt'],
    [`image web:1 → ${image('d')}`, 'image web:1 → build dddddddd'],
  ])('names a shipped image by its commit: %s', (text, expected) => {
    expect(withImageLabels(text, labels)).toBe(expected);
  });
});
