import type { EnvValues } from './release/env-edit.ts';

/** The person or the pipeline that runs `skep deploy`, as the steps before the plan need them. */
export interface Operator {
  /** Asks a yes-or-no question. Null with `--yes`, or without a terminal. */
  confirm(question: string): Promise<boolean | null>;
  /** Returns the index of the answer, which is `preferred` for an empty line. Null like `confirm`. */
  choose(question: string, choices: readonly string[], preferred: number): Promise<number | null>;
  /** Names a choice that could not be offered as a question. Only the first call counts. */
  suggest(suggestion: Suggestion): void;
  /** Asks for a variable's value, without echo. Null without a terminal. */
  askSecret(name: string): Promise<string | null>;
  /** Keeps these values out of errors and of the output of builds. */
  conceal(values: EnvValues): void;
  /** These names stay readable, even if a concealed value is one of them. */
  exempt(names: readonly string[]): void;
  /** Prints a warning at once, before any build. */
  warn(text: string): void;
}

/** Whole sentences, with a command. */
export interface Suggestion {
  afterPlan(isReleased: boolean): readonly string[];
  readonly afterRefusal: string;
}

export const ABSENT_OPERATOR: Operator = {
  choose: async () => null,
  suggest() {},
  confirm: async () => null,
  askSecret: async () => null,
  conceal() {},
  exempt() {},
  warn() {},
};
