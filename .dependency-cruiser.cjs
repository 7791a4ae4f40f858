const never = (name, from, to, comment) => ({
  name,
  severity: 'error',
  comment,
  from: { path: from },
  to: { path: to },
});
/** The planner's directories, lowest first. Each may import only from those before it. */
const PLANNER_LAYERS =
  'drains schedules healing rollout pools network recovery members moves backups data stacks data-moves jobs services lifecycle forecast'.split(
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
    never('base-is-bottom', '^src/base', '^src/(?!base)', 'base has no domain knowledge'),
    never('model-is-pure', '^src/model', '^src/(?!base|model)', 'types and arithmetic only'),
    never(
      'docker-is-below',
      '^src/docker',
      '^src/(?!base|docker|model/(commands|image-reference|problem|hosts/unreachable-cause|cluster-spec/network))',
      'the Docker client does not depend on its callers',
    ),
    never('compose-only-loads', '^src/compose', '^src/(?!base|model|docker|compose)', 'loading files needs no cluster'),
    never('reports-are-read', '^src/report', '^src/(?!base|model|report)', 'reports are rendered from status files'),
    never(
      'messages-are-reports',
      '^src/notify',
      '^src/(?!base|model|report|notify|controller/(store/status-files|loop/nudge))',
      'notifications are rendered from status files',
    ),
    never(
      'services-are-shared',
      '^src/operations/services',
      '^src/(?!base|model|report|operations/services|providers/(provider|refs|swarm-control|services|swarm/engine-services)[.])',
      'commands and the web UI both use them',
    ),
    never('spec-files-are-below', '^src/spec-files', '^src/operations', 'operations use the files, not the reverse'),
    never(
      'delivery-is-shared',
      '^src/spec-files/delivery',
      '^src/(install/managers|providers/[^/]+/|install/copy|web)',
      'the managers, the AWS controller and a separate server all use it',
    ),
    never(
      'installer-sees-ports',
      '^src/install/managers',
      '^src/(providers/[^/]+/|web)',
      'it reaches servers through Servers',
    ),
    never(
      'controller-reads-a-directory',
      '^src/(controller|operations/(adopt/stacks|recover)|providers|simulation)',
      '^src/(spec-files/delivery|install)',
      'it does not know how its files arrive',
    ),
    never(
      'copy-wraps-the-controller',
      '^src/install/copy',
      '^src/(?!base|model|controller|install/copy|providers/installed[.])',
      'a copy decides when the controller runs, and knows nothing of the installer',
    ),
    never(
      'daemon-is-no-command',
      '^src/main/(installed/|run-skep|manage-clusters)',
      '^src/cli',
      'src/cli only parses arguments and prints',
    ),
    never('cli-is-top', '^src/(?!cli|main)', '^src/cli', 'logic that others need belongs next to its subject'),
    never(
      'cli-edits-no-formats',
      '^src/cli',
      '^(src/spec-files/yaml-edit|(node:)?zlib$)',
      'src/cli only parses arguments and prints',
    ),
    never(
      'cli-decides-nothing',
      '^src/cli',
      '^src/(controller/(observe|execute|reconcile)[.]|controller/plan/(plan-cluster|pools/)|operations/doctor/(swarm/)?check-|operations/restore/(choose-snapshot|select-services)|docker/problems)',
      'src/cli only parses arguments and prints: it calls the entry point of a subject, and does not combine its parts',
    ),
    never(
      'plan-is-pure',
      '^src/controller/(plan|status)/',
      '^src/(?!base/(result|grouped-by|memoize|versions)|model|controller/(plan|status)/)',
      'plan is a function of its arguments',
    ),
    {
      name: 'pure-directories',
      severity: 'error',
      comment: 'no files, sockets or timers; hashing, compression and path arithmetic are allowed',
      from: { path: '^src/(model|local-aws/template|controller/(plan|status))/' },
      to: { dependencyTypes: ['core'], pathNot: '^(node:)?(crypto|path|zlib)$' },
    },
    never(
      'templates-see-a-port',
      '^src/local-aws/template',
      '^src/(?!base|model|local-aws/template)',
      'resource handlers are injected',
    ),
    never(
      'local-aws-is-apart',
      '^src/local-aws',
      '^src/(?!base|docker|model|local-aws)',
      'the AWS emulator knows nothing of clusters',
    ),
    never(
      'operations-are-on-demand',
      '^src/(controller|providers|simulation)',
      '^src/operations',
      'the controller does not depend on what an operator runs',
    ),
    never(
      'ports-only',
      '^src/(controller|operations/(adopt|recover))',
      '^src/providers/[^/]+/',
      'the controller imports provider interfaces only',
    ),
    never(
      'interfaces-only',
      '^src/(cli|web|operations/(adopt|recover))',
      '^src/(providers/[^/]+/|simulation)',
      'commands and the web page never see an implementation',
    ),
    never(
      'interfaces-are-abstract',
      '^src/providers/(provider|refs|infrastructure|swarm-control|service-data|diagnostics|records|services|stacks)[.]',
      '^src/(?!base|model|providers/(refs|infrastructure|swarm-control|service-data|diagnostics|records|services|stacks)[.])',
      'provider interfaces import no implementation',
    ),
    never(
      'no-upward',
      '^src/providers',
      '^src/(compose|controller|cli|notify|operations|report|web)',
      'providers do not know who calls',
    ),
    never(
      'providers-are-independent',
      '^src/providers/([^/]+)/',
      '^src/providers/(?!$1/|swarm/|remote/)[^/]+/',
      'one provider never imports another',
    ),
    never(
      'swarm-is-shared',
      '^src/providers/(swarm|local)',
      '^src/providers/remote',
      'src/providers/remote is for machines that are reached over SSH',
    ),
    never(
      'no-engine',
      '^src/providers/simulated',
      '^src/(docker|providers/(remote/|swarm/(?!(api|service-view|service-failures|stack-facts|exit-health|database-setup|list-local-data|task-views)\\.ts)))',
      "a simulated world has no engine, and shares only the pure functions that read an engine's responses",
    ),
    never(
      'agent-sees',
      '^src/agent',
      '^src/(?!agent|base|docker|model|providers/(provider|refs|swarm|aws))',
      'the agent uses only its engine and the table',
    ),
    never('agent-is-apart', '^src/(?!agent|main)', '^src/agent', 'the agent runs on the nodes'),
    {
      ...never(
        'one-module-asks-git',
        '^src/(?!base/ask-git|spec-files/(git-history|delivery/git/(checkout-target|clone|work-tree))\\.ts)',
        '^src/base/git\\.ts',
        'only code that fetches or writes runs git itself',
      ),
      to: { path: '^src/base/git\\.ts', dependencyTypesNot: ['type-only'] },
    },
    never('one-cloud', '^src/(?!providers/aws)', 'node_modules/@aws-sdk', 'the SDK stays behind the provider'),
    never('one-docker-client', '^src/(?!docker/engine)', 'node_modules/dockerode', 'dockerode stays behind engine.ts'),
    never(
      'simulation-sees',
      '^src/simulation',
      '^src/(cli|main|web|providers/(?!simulated/)[^/]+/)',
      'a simulation uses no real provider',
    ),
    never('main-is-top', '^src/(?!main)', '^src/main', 'nothing imports the composition root'),
  ],
  options: {
    tsPreCompilationDeps: true,
    tsConfig: { fileName: 'tsconfig.json' },
    doNotFollow: { path: 'node_modules' },
  },
};
