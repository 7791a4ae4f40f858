/**
 * Matches a missing image or a denied pull. Until Docker 29.5, a task reports only "No such image". Later versions
 * include the registry's error (moby, daemon/cluster/executor/container/controller.go), as worded by moby
 * (distribution/errors.go) or containerd.
 */
export const PULL_DENIED =
  /No such image|pull access denied|requested access to the resource is denied|no basic auth credentials|unauthorized|authorization failed|failed to authorize|manifest( for \S+)? (not found|unknown)|repository \S+ not found|failed to resolve reference.*(: not found|40[134] )/i;

/** Matches Go's network errors for an unreachable registry or token server. */
export const REGISTRY_UNREACHABLE =
  /(failed to (resolve reference|authorize)|\/v2\/).*(no such host|server misbehaving|timeout|deadline exceeded|connection refused|no route to host|network is unreachable)/i;

/** Matches the response of a registry that accepted the request, and does not have the tag or digest. */
export const TAG_MISSING = /manifest( for \S+)? (not found|unknown)|failed to resolve reference.*: not found/i;
