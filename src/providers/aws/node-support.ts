import process from 'node:process';

/**
 * The SDK warns on every start that its releases from 2027 on require Node 22. skep pins an SDK version that supports
 * the Node version in CONTRIBUTING.md.
 */
export function suppressNodeVersionWarning(): void {
  process.env.AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED ??= 'true';
}
