import { badInput } from '../../../base/exit.ts';
import { commandStep, type Diagnosis, safestFirst, sentenceOf } from '../../../model/diagnosis.ts';
import { nameList } from '../../../report/words.ts';
import type { DeployDraft } from '../deploy-plan.ts';

/** Compares what this run's builds see with what those of the current release saw. Nothing withdraws an incomplete image that starts. */

type Draft = Pick<DeployDraft, 'builds' | 'release'>;

/** Throws if a submodule or an LFS file lacks the content that the previous build had. */
export function assertCompleteCheckout({ builds: { checkout }, release }: Draft): void {
  const previous = release?.current?.buildInputs;
  if (!checkout || !previous) return;
  const hadContent = new Set([...previous.submodules, ...previous.lfsFiles, ...checkout.converted]);
  const gaps = diagnoseGaps(
    checkout.emptySubmodules.filter((name) => hadContent.has(name)),
    checkout.lfsPointers.filter((name) => hadContent.has(name)),
  );
  if (gaps.length === 0) return;
  const lines = gaps.flatMap(({ cause, nextSteps = [] }) => [
    `  ${cause}`,
    ...nextSteps.map(({ text }) => `    ${text}`),
  ]);
  throw badInput(
    ['This checkout lacks content that the previous build had:', ...lines, 'Nothing was written.'].join('\n'),
  );
}

/** For the plan. */
export function checkoutWarnings(draft: Draft): readonly string[] {
  const { emptySubmodules = [], lfsPointers = [] } = draft.builds.checkout ?? {};
  return [...diagnoseGaps(emptySubmodules, lfsPointers).map(sentenceOf), ...missingEnvWarnings(draft)];
}

/** For the plan and the result. Frameworks such as Vite and Next.js compile these files into the image. */
export function missingEnvWarnings({ builds: { checkout }, release }: Draft): readonly string[] {
  return (release?.current?.buildInputs?.envFiles ?? [])
    .filter((name) => checkout?.lacks(name))
    .map(
      (name) =>
        `the previous build saw ${name}, which is not in git, and this build lacks it. If the image needs its values, create the file and deploy again, or pass them under build.args`,
    );
}

function diagnoseGaps(submodules: readonly string[], pointers: readonly string[]): readonly Diagnosis[] {
  const gap = (names: readonly string[], what: string, command: string, option: string): readonly Diagnosis[] => {
    const nextSteps = safestFirst(
      commandStep('run ', command, ` (on GitHub, give actions/checkout the option ${option})`),
      'or, if the image does not need a path, add it to .dockerignore',
    );
    return names.length === 0 ? [] : [{ cause: `the build context has ${what} at ${nameList(names)}`, nextSteps }];
  };
  return [
    ...gap(submodules, 'an empty git submodule', 'git submodule update --init --recursive', 'submodules: recursive'),
    ...gap(pointers, 'a Git LFS pointer', 'git lfs install --local && git lfs pull', 'lfs: true'),
  ];
}
