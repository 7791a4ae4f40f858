import type { Json, JsonMap } from './json.ts';

/** A stack's desired state. Everything that does not depend on a resource has been evaluated. */
export interface ResolvedTemplate {
  /** In dependency order. */
  readonly resources: readonly ResourceDefinition[];
  readonly outputs: readonly TemplateOutput[];
  /** The names of the exports that the stack imports. */
  readonly imports: readonly string[];
}

export interface ResourceDefinition {
  /** Logical name. */
  readonly name: string;
  readonly type: string;
  readonly properties: JsonMap;
  readonly metadata: JsonMap;
  /**
   * `CreationPolicy` and `UpdatePolicy`, which control how the resource is created and updated but are not part of its
   * state.
   */
  readonly policies: JsonMap;
  /** Logical names of the resource's dependencies. */
  readonly needs: readonly string[];
  /** Whether the resource is retained when it is removed from the stack, and when it is replaced. */
  readonly stays: {
    readonly deleted: boolean;
    readonly replaced: boolean;
    /** Delete the resource anyway if the operation that created it is rolled back. */
    readonly exceptNew?: true;
  };
}

export interface TemplateOutput {
  readonly name: string;
  readonly description: string;
  readonly value: Json;
  /** The export name. Empty if the output is not exported. */
  readonly exported: Json;
}
