import { execFileSync } from 'node:child_process';
import { describe, expect, it } from 'vitest';
import { buildProgram } from '../../src/cli/run-cli.ts';
import {
  AWS_CLI,
  ON_CONTROLLER_HOST,
  ON_SERVER,
  REMEDIATION_COMMANDS,
  SKEP,
  UNNAMED_CLUSTER,
  withName,
} from '../../src/model/commands.ts';
import { commandStep } from '../../src/model/diagnosis.ts';
import { Steps } from '../../src/web/next-steps.tsx';
import { createCliHarness } from '../cli/support/cli-context.ts';
import { sourceStrings } from '../support/docs/source-strings.ts';
import { copiedIn } from '../web/support/offers.ts';

it('a command from code that knows no cluster gets the name, and other text stays as it is', () => {
  const cure = withName(`${REMEDIATION_COMMANDS.activate(UNNAMED_CLUSTER, 'demo-web-k5ta')}, or set NAME`, 'demo');
  expect(cure).toBe('skep docker demo -- node update --availability active demo-web-k5ta, or set NAME');
});

/** As they are printed, with all that each may have. */
const PRINTED: { readonly [Name in keyof typeof SKEP]: readonly string[] } = {
  pushWithoutStack: [SKEP.pushWithoutStack('prod', 'shop')],
  listVolumes: [SKEP.listVolumes('prod')],
  replaceRelease: [SKEP.replaceRelease('prod', 'shop')],
  abort: [SKEP.abort('shop')],
  adopt: [SKEP.adopt('m1', 'shop', { user: 'ops', config: 'my ssh.conf', identityFile: null, jump: ['b1', 'b2'] })],
  adoptShow: [SKEP.adoptShow('USER@SERVER')],
  backUp: [SKEP.backUp('shop', 'shop_db')],
  restore: [SKEP.restore('prod', 'shop_db', '2026-12-20T18:00:00.123Z'), SKEP.restore('shop', 'shop_db')],
  restoreFrom: [SKEP.restoreFrom('shop', 'store_db', 'shop_db')],
  restoreLostNode: [SKEP.restoreLostNode('shop', 'w1')],
  startEmpty: [SKEP.startEmpty('shop', 'shop_db')],
  listReplaced: [SKEP.listReplaced('shop'), SKEP.listReplaced('shop', '0a1b2c3d')],
  removeReplaced: [SKEP.removeReplaced('shop', '0a1b2c3d')],
  listBackups: [SKEP.listBackups('shop'), SKEP.listBackups('shop', 'shop_db')],
  listSecrets: [SKEP.listSecrets('prod')],
  saveSecrets: [SKEP.saveSecrets('prod'), SKEP.saveSecrets('prod', 'shop')],
  purgeSecrets: [SKEP.purgeSecrets('prod', 'shop')],
  undoRestore: [SKEP.undoRestore('shop', 'shop_db')],
  returnToSource: [SKEP.returnToSource('shop', 'shop_db', 'w1')],
  crash: [SKEP.crash('shop')],
  confirm: [SKEP.confirm('shop'), SKEP.confirm('shop', 'a1b2')],
  confirmUpgrade: [SKEP.confirmUpgrade('shop', 'a1b2')],
  confirmAsIs: [SKEP.confirmAsIs('shop', 'a1b2')],
  connect: [SKEP.connect('shop')],
  create: [SKEP.create('shop', 'my clusters/old.yaml')],
  deploy: [SKEP.deploy('shop'), SKEP.deploy('shop', 'staging')],
  deployWith: [SKEP.deployWith(['shop', 'my shop', '--file', 'compose.prod.yaml'])],
  docker: [
    SKEP.docker('shop', 'node ls'),
    ...Object.values(REMEDIATION_COMMANDS).map((cure) => cure('shop', 'aws', 'm1')),
  ].filter((line) => line.startsWith('skep ')),
  doctor: [SKEP.doctor(), SKEP.doctor('FILE')],
  events: [SKEP.events('shop')],
  exec: [SKEP.exec('shop', 'shop_db', 'sh'), SKEP.exec('shop', 'shop_db.1', 'ls -l', 'w1')],
  explain: [SKEP.explain('shop'), SKEP.explain('shop', 'shop_db')],
  firstBackup: [SKEP.firstBackup('shop', 'REPOSITORY')],
  forward: [SKEP.forward('shop', 'shop_db', '15432:5432')],
  init: [SKEP.init('root@SERVER')],
  replaceServer: [SKEP.replaceServer('root@NEW', 's1'), SKEP.replaceServer('root@NEW', 's1', 'shop')],
  install: [SKEP.install('shop')],
  push: [SKEP.push('shop'), SKEP.push('shop', { force: true }), SKEP.push('shop', { notifyFile: 'FILE' })],
  uninstall: [SKEP.uninstall('shop')],
  waitForWatch: [SKEP.waitForWatch('prod', 'shop', '5m')],
  waitUntilDeployed: [SKEP.waitUntilDeployed('shop'), SKEP.waitUntilDeployed('prod', 'shop')],
  logs: [SKEP.logs('shop', 'shop_db'), SKEP.logs('shop', 'shop_db', 'w1')],
  move: [SKEP.move('shop', 'shop_db', 'w2')],
  pause: [SKEP.pause('shop')],
  plan: [SKEP.plan()],
  ps: [SKEP.ps('shop'), SKEP.ps('shop', 'shop_db')],
  reboot: [SKEP.reboot('shop'), SKEP.reboot('shop', 'w1')],
  recover: [
    SKEP.recover('shop'),
    SKEP.recover('shop', { survivor: 'm1', unlockKeyFile: 'FILE', lost: ['m2', 'm3'] }),
    SKEP.recover('shop', { from: 'BACKUP', keyFile: 'FILE' }),
    SKEP.recover('shop', { startOver: true, lost: ['m1'] }),
  ],
  release: [SKEP.release('shop')],
  removeStack: [SKEP.removeStack('web')],
  removeStackRetaining: [SKEP.removeStackRetaining('web', ['Zones', 'Vpc'])],
  resume: [SKEP.resume('shop')],
  retry: (['stack/shop', 'job/shop_report', 'rollout', 'nodes', 'reboot', 'deleted-machines'] as const).map((subject) =>
    SKEP.retry('shop', subject),
  ),
  rm: [SKEP.rm('shop')],
  rmInRegion: [SKEP.rmInRegion('shop', 'eu-west-3')],
  rmAccountStack: [SKEP.rmAccountStack('shop', 'eu-west-3')],
  rollback: [
    SKEP.rollback('prod'),
    SKEP.rollback('prod', 'shop'),
    SKEP.rollback('prod', 'shop', { to: 'f2895a41', services: ['shop_web', 'shop_api'] }),
    SKEP.rollback('prod', 'shop', { cancel: true }),
  ],
  rolloutNow: [SKEP.rolloutNow('shop')],
  run: [SKEP.run()],
  runAs: [SKEP.runAs('4b0f5563f4fe')],
  runDemo: [SKEP.runDemo()],
  runOnce: [SKEP.runOnce()],
  runWithWeb: [SKEP.runWithWeb().replace('HOST:PORT', '127.0.0.1:80')],
  scale: [SKEP.scale('shop', 'web', '2..10'), SKEP.scale('shop', 'web', 4, '2h')],
  setImage: [SKEP.setImage('shop', 'shop_web', 'nginx:alpine')],
  serveStacks: [SKEP.serveStacks()],
  fullStatus: [SKEP.fullStatus('demo')],
  status: [SKEP.status(), SKEP.status('shop')],
  trust: [SKEP.trust('shop', 'm1')],
  update: [SKEP.update('shop', 'spec.paused', false)],
  updateLists: [SKEP.updateLists('shop', { 'spec.workers[0].zones': ['a', 'b'] })],
  updateAgent: [SKEP.updateAgent('shop', { source: 'https://example.com/skep.tgz', sha256: 'f'.repeat(64) })],
  upSimulated: [SKEP.upSimulated()],
  validate: [SKEP.validate('clusters/shop.yaml'), SKEP.validate("/srv/ada's clusters/shop.yaml")],
  waitUntilReady: [SKEP.waitUntilReady('shop')],
};

describe('a command that skep prints is accepted by the CLI', () => {
  const argvOf = (line: string): readonly string[] =>
    execFileSync('sh', ['-c', `printf '%s\\0' ${line}`], { encoding: 'utf8' })
      .split('\0')
      .slice(1, -1);

  it.each(Object.values(PRINTED).flat())('%s', async (line) => {
    const { context, stderr } = await createCliHarness();
    let wasUnderstood = false;
    const program = buildProgram(context, () => async () => {
      wasUnderstood = true;
    });
    await program.parseAsync(argvOf(line), { from: 'user' }).catch(() => {});
    expect(stderr.text()).toBe('');
    expect(wasUnderstood).toBe(true);
  });

  it('quotes a path as one shell word', () =>
    expect(argvOf(SKEP.validate("/srv/ada's clusters/shop.yaml"))).toEqual([
      'validate',
      "/srv/ada's clusters/shop.yaml",
    ]));
});

it('every command of the catalog reaches the page whole', () => {
  // Stands for a word or a list, whichever a command takes.
  const word = Object.assign(['a'], { split: () => ['a'], replace: () => 'a', replaceAll: () => 'a' });
  const others = [ON_SERVER, ON_CONTROLLER_HOST, AWS_CLI].flatMap((catalog) =>
    Object.values(catalog).map((build) => String(Reflect.apply(build, null, [word, word, word, word]))),
  );
  const commands = [...Object.values(PRINTED).flat(), ...others];
  const steps = commands.map((command) => commandStep('run ', command, ' and wait; or not'));
  expect(copiedIn(String(Steps({ of: steps }))).toSorted()).toEqual(commands.toSorted());
});

/** Sentences about a command. They advise nobody to type it. */
const MENTIONS = [
  'to have skep install it',
  'where skep installed Docker',
  'skep unmanage undoes all of these steps',
  'the next skep cloudformation command resumes',
  'only stacks, skep docker and connect need it',
  'requires skep confirm, because it would',
  'Made by skep connect',
  'to opt out of skep backups',
  'skep release removes it.',
  'a failed release stays down until skep rollback',
  'a key written by skep trust',
  'as it was running when skep adopt wrote this',
  'to the second: skep simulate now.yaml next.yaml',
  'skep cloudformation serve prints.',
  'Submit a request, as `skep pause`',
  // What commands do, in their help.
  'changes nothing until skep resume.',
  'Resume a cluster after skep pause.',
  'or after skep abort, without waiting',
  '### skep plan: ',
  // Docker's own words, and what skep itself types.
  'not a swarm manager. Use "docker swarm init"',
  '(docker swarm init --force-new-cluster)',
  'lets skep deploy over them',
  'docker exec -it ',
  'proxyCommand=docker exec -i ',
  'docker node ls -q >/dev/null',
];
/** Words of a trace, and scripts that run on servers: what those say is tried on real ones. */
const NOT_ADVICE =
  /^(simulation|local-aws\/services\/ec2\/(boot-script|cloud-config)|model\/(commands|status\/legacy-text)|providers\/(aws\/shipped\/legacy-pools|cloud\/renew-key|swarm\/network\/data-plane-script|remote\/(maintenance|engine|ssh\/ssh-args))|web\/sentence)\b/;

it('commands for users are defined only in model/commands.ts', async () => {
  const { context } = await createCliHarness();
  const ours = buildProgram(context, () => async () => {}).commands.map((command) => command.name());
  const commands = [
    `\\bskep (${ours.join('|')})\\b`,
    String.raw`\bdocker (exec|info|load|logs|node|pull|rm|run|service|start|stop|swarm|system|unpause|volume) `,
    String.raw`\b(systemctl|journalctl|hostnamectl|usermod|modprobe|apt-mark|apt-get) -?[a-z]`,
    String.raw`\baws [a-z]+ [a-z]+-[a-z-]+ `,
    String.raw`\bgit (pull|revert)\b`,
  ];
  const told = sourceStrings(new RegExp(commands.join('|'))).filter(
    ({ file, text }) => !NOT_ADVICE.test(file) && !MENTIONS.some((known) => text.includes(known)),
  );
  expect(told.map(({ file, line, text }) => `${file}:${line} ${text.slice(0, 120)}`)).toEqual([]);
});
