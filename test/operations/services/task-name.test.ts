import { describe, expect, it } from 'vitest';
import type { StatusFile } from '../../../src/model/status/status.ts';
import { fullTaskName } from '../../../src/operations/services/task-name.ts';

const statusWith = (status: object) => ({ metadata: { name: 'prod' }, status }) as StatusFile;
const file = statusWith({
  services: [
    { name: 'shop_web', stack: 'shop' },
    { name: 'shop_celery_worker', stack: 'shop' },
    { name: 'shop_db', stack: 'shop' },
    { name: 'blog_db', stack: 'blog' },
    { name: 'shop_cache', stack: 'shop' },
    { name: 'cache' },
  ],
});

describe('the full name of a task', () => {
  it.each([
    ['web', 'shop_web'],
    ['web.2', 'shop_web.2'],
    ['shop_db', 'shop_db'],
    ['cache', 'cache'],
    ['worker', 'worker'],
  ])('for %s is %s', (given, full) => {
    expect(fullTaskName(given, file)).toBe(full);
  });

  it('is refused if two stacks have the service', () => {
    expect(() => fullTaskName('db.1', file)).toThrow('Specify shop_db.1 or blog_db.1.');
  });

  it('is found among the declared services while no manager responds', () => {
    const stacks = [{ name: 'shop', services: [{ name: 'shop_web' }] }];
    expect(fullTaskName('web', statusWith({ stacks }))).toBe('shop_web');
  });
});
