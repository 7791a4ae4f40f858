import { expect, it } from 'vitest';
import { namesDatabase } from '../../src/compose/database-settings.ts';

it.each<[string, unknown, boolean]>([
  ['variable DATABASE_URL', 'x', true],
  ['variable WORDPRESS_DB_HOST', 'x', true],
  ['variable PGHOST', 'x', true],
  ['variable ConnectionStrings__Default', 'x', true],
  ['variable spring.datasource.url', 'x', true],
  ['variable STORE', 'postgresql+psycopg://rds/shop', true],
  ['command', ['serve', '--store=jdbc:h2:tcp://other'], true],
  ['secret db_password', [{ source: 'db_password' }], true],
  ['secret /app/settings', [{ source: '0a1b2c3d-.env.production' }], true],
  ['file /app/.env', [{ source: 'settings' }], true],
  ['volumes', [{ source: '/srv/app.env', target: '/app/settings' }], true],
  ['variable DATABASE_URL', '', false],
  ['variable STRIPE_API_KEY', 'x', false],
  ['variable FEEDBACK_URL', 'https://user:secret@example.com', false],
  ['variable SENTRY_DSN', 'https://key@sentry.example.com/1', false],
  ['secret /app/master.key', [{ source: '01db2345-master.key' }], false],
  ['volumes', [{ source: 'uploads', target: '/media' }], false],
])('%s with the value %j leads to a database: %s', (setting, value, expected) =>
  expect(namesDatabase(setting, value)).toBe(expected),
);
