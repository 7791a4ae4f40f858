import { expect, it } from 'vitest';
import { composeKeyOf } from '../../src/model/compose-key.ts';

it.each([
  ['shop_web', 'shop', 'web'],
  ['my_shop_job_runner', 'my_shop', 'job_runner'],
  ['shop_shop_web', 'shop', 'shop_web'],
  ['shopping_web', 'shop', 'shopping_web'],
  ['web', 'shop', 'web'],
  ['shop_web', undefined, 'shop_web'],
])('%s in stack %s has the Compose key %s', (name, stack, key) => expect(composeKeyOf(name, stack)).toBe(key));
