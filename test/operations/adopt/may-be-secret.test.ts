import { describe, expect, it } from 'vitest';
import {
  isSecretLabel,
  isSecretVariable,
  secretArguments,
} from '../../../src/operations/adopt/stacks/may-be-secret.ts';

const KNOWN = new Set(['shop', 'db', 'redis', 'api']);

describe('an environment variable', () => {
  it.each([
    ['POSTGRES_PASSWORD', 'postgres'],
    ['POSTGRES_USER', 'app'],
    ['DATABASE_URL', 'postgres://app:pw@db/shop'],
    ['SLACK_URL', 'https://hooks.slack.com/services/T024/B0412/XkjG7qqkq0'],
    ['CHAT_URL', 'https://chat.example.com/hooks/word'],
    ['PIN', '4711'],
    ['DB_PW', 'x'],
    ['DATA_SOURCE_NAME', 'exporter:word@(db:3306)/'],
    ['DATABASE_URL', 'root:word@tcp(db:3306)/shop'],
    ['DATABASE_URL', 'postgres://app:some/word@db/shop'],
    ['ORACLE_URL', 'jdbc:oracle:thin:scott/tiger@db:1521/shop'],
    ['MYSQL_ROOT', 'word'],
    ['NTFY_TOPIC', 'word'],
    // Nothing tells what these are for.
    ['ANYTHING', 'letmein'],
    ['CHAT', '123456789'],
    ['SETTINGS', '{"password": "x"}'],
    ['JAVA_OPTS', '-Xmx512m -Djavax.net.ssl.trustStorePassword=changeit'],
  ])('may be a secret: %s=%s', (name, value) => expect(isSecretVariable(name, value, KNOWN)).toBe(true));

  it.each([
    ['POSTGRES_DB', 'shop'],
    ['POSTGRES_PASSWORD_FILE', '/run/secrets/db'],
    ['REDIS_URL', 'redis://redis:6379/0'],
    ['BACKEND', 'http://api:3000'],
    ['BASE_URL', 'https://shop.example.com'],
    ['AUTH_HOST', 'login.example.com'],
    ['TZ', 'Europe/Berlin'],
    ['LANG', 'en_US.UTF-8'],
    ['JAVA_OPTS', '-Xms512m -Xmx2g'],
    ['PHP_MEMORY_LIMIT', '512M'],
    ['MAX_SIZE', '104857600'],
    ['NODE_ID', '{{.Node.ID}}'],
    ['REQUIRE_AUTH', 'true'],
    ['EMPTY_TOKEN', ''],
    ['DOCUMENT_ROOT', '/var/www'],
    ['MAIL_FROM', 'shop@example.com'],
  ])('is not a secret: %s=%s', (name, value) => expect(isSecretVariable(name, value, KNOWN)).toBe(false));
});

describe('a label or driver option', () => {
  it.each([
    ['traefik.http.middlewares.admin.basicauth.users', 'ada:$apr1$H6uskkkW$IgXLP6ewTrSuBkTrqE8wj/'],
    ['traefik.http.middlewares.api.headers.customrequestheaders.X-Shop', 'word'],
    ['splunk-token', 'word'],
    ['com.example.password.db', 'word'],
    ['o', 'addr=10.0.0.5,password=$word'],
    ['o', 'username=shop,password=word,addr=10.0.0.5'],
    ['loki-url', 'https://shop:word@loki.example.com/push'],
  ])('may be a secret: %s=%s', (name, value) => expect(isSecretLabel(name, value, KNOWN)).toBe(true));

  it.each([
    ['traefik.http.routers.auth.rule', 'Host(`shop.example.com`) && PathPrefix(`/api`)'],
    ['traefik.http.routers.shop.tls.certresolver', 'letsencrypt'],
    ['traefik.http.routers.shop.middlewares', 'auth@docker'],
    ['traefik.http.routers.passbolt.entrypoints', 'web'],
    ['max-size', '10m'],
    ['device', ':/exports/shop'],
  ])('is not a secret: %s=%s', (name, value) => expect(isSecretLabel(name, value, KNOWN)).toBe(false));
});

describe('a command argument', () => {
  const hidden = (...parts: string[]) => parts.filter((_, i) => secretArguments(parts, KNOWN)[i]);

  it('may be a secret after an option, inside an option, or inside a string', () => {
    expect(hidden('redis-server', '--requirepass', 'word', '--appendonly', 'yes')).toEqual(['word']);
    expect(hidden('--providers.swarm=true', '--pilot.token=word')).toEqual(['--pilot.token=word']);
    expect(hidden('CMD', 'redis-cli', '-a', 'word', 'ping')).toEqual(['word']);
    expect(hidden('CMD-SHELL', 'mysqladmin ping -u root -pword')).toEqual(['mysqladmin ping -u root -pword']);
    expect(hidden('mysqldump', '-pword')).toEqual(['-pword']);
  });

  it.each([
    [['redis-server', '--requirepass'], 'd29yZHdvcmR3b3JkIQ=='],
    [['app', '--password'], '-word'],
    [['app'], 'd29yZHdvcmR3b3JkIQ=='],
    [['CMD', 'sqlcmd', '-P'], 'Word'],
    [['CMD', 'ldapwhoami', '-w'], 'word'],
    [['CMD', 'redis-cli', 'auth'], 'word'],
    [['CMD-SHELL'], 'mosquitto_sub -P word'],
    [[], 'ada:word:1001'],
    [['app'], '--secret.value=word'],
  ])('may be a secret after %j: %s', (before, part) => expect(hidden(...before, part)).toEqual([part]));

  it('is not a secret when it only gives the location of one', () => {
    expect(hidden('sh', '-c', 'mysqladmin ping -h localhost -p$MYSQL_ROOT_PASSWORD')).toEqual([]);
    expect(hidden('--no-auth', '--bind', '0.0.0.0:8080', 'db:5432', 'http://api:3000')).toEqual([]);
    expect(hidden('nginx', '-g', 'daemon off;')).toEqual([]);
    expect(hidden('--config', '/etc/prometheus/prometheus.yml', '-p', '8080')).toEqual([]);
    expect(hidden('CMD-SHELL', 'curl -f http://localhost/health || exit 1')).toEqual([]);
  });
});
