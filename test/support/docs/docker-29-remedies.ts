import { readFileSync } from 'node:fs';
import { parse } from 'yaml';

/** What the manual advises before an upgrade to Docker 29. */
export function readDocker29Remedies() {
  const page = readFileSync(new URL('../../../docs/guides/hosts.md', import.meta.url), 'utf8');
  const [, compose, closeIpv6Port] =
    /### Upgrade to Docker 29.*?```yaml\n(.*?)```.*?```sh\n(.*?)\n```/s.exec(page) ?? [];
  if (!compose || !closeIpv6Port) throw new Error('the guide has no remedies for Docker 29');
  const ulimits: { readonly nofile: { readonly soft: number } } = parse(compose).services.web.ulimits;
  return { ulimits, closeIpv6Port };
}
