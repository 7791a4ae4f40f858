import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { beforeAll, describe, expect, it } from 'vitest';
import { handlerPermissions, missingFromStackRole, UNSET } from '../support/aws/handler-permissions.ts';

const standIns = fileURLToPath(new URL('../env/stand-ins', import.meta.url));

describe('the CloudFormation stack role', () => {
  let needed: readonly string[];

  // It is fetched once, with moto: 60 s.
  beforeAll(async () => {
    needed = await handlerPermissions((await promisify(execFile)(standIns, ['moto'])).stdout.trim());
  });

  it('has every permission that the registry requires for the shipped templates, except for unused properties', () => {
    expect(needed.length).toBeGreaterThan(100);
    expect(missingFromStackRole(needed)).toEqual([]);
  });

  it('has no exemption for a permission that nothing requires', () => {
    const excused = (pattern: RegExp) => needed.some((action) => pattern.test(action));
    expect(Object.entries(UNSET).filter(([, pattern]) => !excused(pattern))).toEqual([]);
  });
});
