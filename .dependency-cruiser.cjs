const never = (name, from, to, comment) => ({
  name,
  severity: 'error',
  comment,
  from: { path: from },
  to: { path: to },
});
/** The planner's directories, lowest first. Each may import only from those before it. */
const PLANNER_LAYERS =
  'drains schedules healing rollout pools network recovery members moves backups stacks jobs services lifecycle forecast'.split(
    ' ',
  );
const plannerRules = PLANNER_LAYERS.map((layer, index) =>
  never(
    `planner-${layer}`,
    `^src/controller/plan/${layer}/`,
    `^src/controller/plan/(?!(${PLANNER_LAYERS.slice(0, index + 1).join('|')})/)[^/]+/`,
    'see PLANNER_LAYERS',
  ),
);

module.exports = {
  forbidden: [
    { name: 'no-cycles', severity: 'error', comment: 'data flows one way', from: {}, to: { circular: true } },
    ...plannerRules,
    never('base-is-bottom', '^src/base', '^src/(?!base)', 'base knows no domain'),
    never('model-is-nouns', '^src/model', '^src/(?!base|model)', 'types and arithmetic only'),
    never(
      'docker-is-below',
      '^src/docker',
      '^src/(?!base|docker|model/(commands|problem|hosts/unreachable-cause|cluster-spec/network))',
      'it speaks to engines, whoever asks',
    ),
    never('reports-are-read', '^src/report', '^src/(?!base|model|report)', 'they are made of status files'),
    never(
      'messages-are-reports',
      '^src/notify',
      '^src/(?!base|model|report|notify|controller/(store/status-files|loop/nudge))',
      'they tell what status files say',
    ),
    never(
      'services-are-shared',
      '^src/services',
      '^src/(?!base|model|report|services|providers/(provider|services|swarm/engine-services)[.])',
      'commands and the web UI both use them',
    ),
    never(
      'delivery-is-shared',
      '^src/delivery',
      '^src/(installer|providers/[^/]+/|controller/installed|web)',
      'the managers, the AWS controller and a separate server all use it',
    ),
    never(
      'installer-sees-ports',
      '^src/installer',
      '^src/(providers/[^/]+/|web)',
      'it reaches servers through Servers',
    ),
    never(
      'controller-reads-a-directory',
      '^src/(controller|providers|simulation)',
      '^src/(delivery|installer)',
      'it does not know how its files arrive',
    ),
    never(
      'daemon-is-no-command',
      '^src/main/(installed/|run-skep|manage-clusters)',
      '^src/cli',
      'src/cli only parses arguments and prints',
    ),
    never('page-is-no-command', '^src/web', '^src/cli', 'what both say is in report'),
    never(
      'plan-is-pure',
      '^src/controller/(plan|status)',
      '^src/(?!base/result|model|controller/(plan|status))',
      'plan is a function of its arguments',
    ),
    {
      name: 'pure-rooms',
      severity: 'error',
      comment: 'no files, sockets, timers (hashing and text apart)',
      from: { path: '^src/(model|local-aws/template|controller/(plan|status))' },
      to: { dependencyTypes: ['core'], pathNot: '^(node:)?crypto$' },
    },
    never(
      'templates-see-a-port',
      '^src/local-aws/template',
      '^src/(?!base|model|local-aws/template)',
      'what makes resources is given',
    ),
    never(
      'local-aws-is-apart',
      '^src/local-aws',
      '^src/(?!base|docker|model|local-aws)',
      'it stands in for AWS, and knows nothing of clusters',
    ),
    never('ports-only', '^src/controller', '^src/providers/[^/]+/', 'the controller sees ports'),
    never(
      'people-see-ports',
      '^src/(cli|web)',
      '^src/(providers/[^/]+/|simulation)',
      'commands and the web page never see an implementation',
    ),
    never(
      'ports-are-nouns',
      '^src/providers/(provider|records|services|stacks)[.]',
      '^src/(?!base|model|providers/(records|services|stacks)[.])',
      'ports know no implementation',
    ),
    never('no-upward', '^src/providers', '^src/(controller|cli|notify|report|web)', 'providers do not know who calls'),
    never(
      'strangers',
      '^src/providers/([^/]+)/',
      '^src/providers/(?!$1/|swarm/|remote/)[^/]+/',
      'implementations are strangers',
    ),
    never('swarm-is-shared', '^src/providers/(swarm|local)', '^src/providers/remote', 'only ssh leads there'),
    never(
      'no-engine',
      '^src/providers/simulated',
      '^src/(docker|providers/(remote|swarm))',
      'a simulated world has no engine',
    ),
    never(
      'agent-sees',
      '^src/agent',
      '^src/(?!agent|base|docker|model|providers/(provider|swarm|aws))',
      'a node knows its engine and the table',
    ),
    never(
      'agent-is-apart',
      '^src/(controller|cli|docker|notify|report|web|providers|simulation)',
      '^src/agent',
      'it runs elsewhere',
    ),
    never('one-cloud', '^src/(?!providers/aws)', 'node_modules/@aws-sdk', 'the SDK stays behind the provider'),
    never('one-docker-client', '^src/(?!docker/engine)', 'node_modules/dockerode', 'dockerode stays behind engine.ts'),
    never(
      'simulation-sees',
      '^src/simulation',
      '^src/(cli|main|web|providers/(?!simulated/)[^/]+/)',
      'all of it is simulated',
    ),
    never('main-is-top', '^src/(?!main)', '^src/main', 'nobody imports the composition root'),
  ],
  options: {
    tsPreCompilationDeps: true,
    tsConfig: { fileName: 'tsconfig.json' },
    doNotFollow: { path: 'node_modules' },
  },
};
