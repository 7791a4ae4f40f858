import type { EnvValues } from './release/env-edit.ts';

/** The person or the pipeline that runs `skep deploy`, as the steps before the plan need them. */
export interface Operator {
  /** Asks a yes-or-no question. Null with `--yes`, or without a terminal. */
  confirm(question: string): Promise<boolean | null>;
  /** Asks for a variable's value, without echo. Null without a terminal. */
  askSecret(name: string): Promise<string | null>;
  /** Keeps these values out of errors and of the output of builds. */
  conceal(values: EnvValues): void;
}

export const ABSENT_OPERATOR: Operator = { confirm: async () => null, askSecret: async () => null, conceal() {} };
