import { mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { runProgram } from '../../src/base/run-program.ts';
import { createRenderer } from '../../src/compose/render.ts';
import { aRef } from '../support/planner/builders.ts';
import { removeFolder } from '../support/remove-folder.ts';

/**
 * Each line with a remark is one that Docker 28.5 refuses, and the remark is part of what skep says of it. `docker stack config` finds none of
 * them. The docker client tells the first part, without an engine; the second are rules of managers.
 */
const REFUSED = `services:
  good:
    image: r.test:5000/team/web:1.2@sha256:${'0'.repeat(64)}
    hostname: "{{.Task.Slot}}-{{ .Node.Platform.OS }}"
    environment: {RULE: '{{ printf "{{" }}', JSON: '{"a": {"b": 1}}'}
    ports: ["53:53/udp", "53:53/tcp", {target: 9100, published: 9100, mode: host}]
    deploy:
      placement: {constraints: [node.role==manager, "node.labels.zone != a b"]}
      rollback_config: {failure_action: rollback}
  host:
    image: web
    ports: [{target: 9100, published: 9100, mode: host}]
  network:
    image: web
    networks: [front] # undefined network "front"
  secret:
    image: web
    secrets:
      - fine
      - token # undefined secret "token"
  config:
    image: web
    configs: [conf] # undefined config "conf"
  volume:
    image: web
    volumes: ["data:/data"] # undefined volume "data"
  global:
    image: web
    deploy:
      mode: global
      replicas: 2 # replicas can only be used with
  mode:
    image: web
    deploy:
      mode: replicate # Unknown mode: replicate

  no-image: # has no image
    command: [a]
  capitals:
    image: MyApp:1 # must be lowercase
  condition:
    image: web
    deploy:
      restart_policy:
        condition: always # must be one of none, on-failure, any
  failure:
    image: web
    deploy:
      update_config:
        failure_action: stop # must be one of pause, continue, rollback
  delay:
    image: web
    deploy:
      update_config:
        monitor: -5s # has a negative monitor
  ratio:
    image: web
    deploy:
      update_config:
        max_failure_ratio: 2 # not between 0 and 1
  job:
    image: web
    deploy:
      mode: replicated-job
      update_config: {parallelism: 1} # jobs do not support update_config
  constraint:
    image: web
    deploy:
      placement:
        constraints:
          - node.role==worker
          - node.role=manager # expected == or !=
  key:
    image: web
    deploy:
      placement:
        constraints:
          - node role == worker # node role is not a valid property name
  memory:
    image: web
    deploy:
      resources:
        limits:
          memory: 2M # less than the minimum of 4M of memory
  cpus:
    image: web
    deploy:
      resources:
        reservations:
          cpus: "0.0001" # less than the minimum of 0.001 cpus
  twice:
    image: web
    ports:
      - "8080:80"
      - "8080:81" # twice
  mesh:
    image: web
    deploy:
      endpoint_mode: dnsrr # requires mode: host
    ports: ["7000:80"]
  mounts:
    image: web
    volumes:
      - /a:/data
      - /b:/data # has duplicate mount point /data
  health:
    image: web
    healthcheck:
      test: curl localhost
      interval: 500us # below 1ms
  field:
    image: web
    hostname: "{{.Node.Hostnam}}" # .Node.Hostnam is not one of
  brace:
    image: web
    environment:
      NAME: "{{.Node.Hostname}" # {{ has no closing }}
  dot.name: # has an invalid name
    image: web
  first:
    image: web
    ports: ["8443:443"]
  second:
    image: web
    ports: ["8443:443"] # publishes port 8443/tcp, which first also publishes
  bridged:
    image: web
    networks: [local]
networks:
  local:
    driver: bridge # Swarm services require overlay
  unused: {driver: bridge}
  odd:
    ipam:
      config:
        - subnet: 10.5.0.0/40 # has invalid subnet 10.5.0.0/40
configs:
  conf with: {file: ./one}
secrets:
  fine: {file: ./one}
  empty:
    file: ./empty # is empty
  large:
    file: ./large # Docker requires less than 500
  none:
    file: ./none # does not exist
`.replace('  conf with: {file: ./one}\n', '  named:\n    name: a b # has an invalid name\n    file: ./one\n');

describe('a compose file that Docker would reject partway through a deployment', () => {
  let folder = '';
  beforeAll(() => {
    folder = mkdtempSync(join(tmpdir(), 'skep-'));
    for (const [name, size] of Object.entries({ one: 1, empty: 0, large: 500 * 1024 }))
      writeFileSync(join(folder, name), 'x'.repeat(size));
  });
  afterAll(() => removeFolder(folder));

  async function problemOf(text: string): Promise<string> {
    writeFileSync(join(folder, 'shop.yaml'), text);
    const { spec } = aRef({ spec: { stacks: [{ name: 'shop', compose: ['shop.yaml'] }] } }).spec;
    const renderer = createRenderer(folder, runProgram, async () => Buffer.of());
    const [stack] = spec.stacks ?? [];
    if (!stack) throw new Error('no stack');
    const signal = new AbortController().signal;
    const rendered = await renderer.render('shop', stack, join(folder, 'demo.yaml'), signal);
    return rendered.ok ? '' : rendered.problem;
  }

  it('is invalid, and each error is reported with its line', async () => {
    const found = (await problemOf(REFUSED)).split('; ').sort();
    const marked = REFUSED.split('\n').flatMap((line, i) => {
      const [, words] = / # (.+)$/.exec(line) ?? [];
      return words ? [{ at: `shop.yaml:${i + 1}: `, words }] : [];
    });
    const isSame = ({ at, words }: (typeof marked)[number], one: string) => one.startsWith(at) && one.includes(words);
    expect(marked.filter((mark) => !found.some((one) => isSame(mark, one)))).toEqual([]);
    expect(found.filter((one) => !marked.some((mark) => isSame(mark, one)))).toEqual([]);
  });

  it('is reported with the line even for a schema error, or when the error comes from an anchor or another file', async () => {
    const text = `x-base: &base\n  image: web\n  ports:\n    - "80:80/http"\nservices:\n  web:\n    <<: *base\n`;
    expect(await problemOf(text)).toContain('shop.yaml:4: services.web.ports.0');
    expect(await problemOf('services:\n  web:\n    image: web\n    platform: linux\n')).toContain('shop.yaml:4:5: ');
  });
});
