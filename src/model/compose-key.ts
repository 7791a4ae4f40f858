/** The key in the Compose file of a stack's service, volume, network, config or secret: `web` for `shop_web`. */
export const composeKeyOf = (name: string, stack: string | undefined): string =>
  stack !== undefined && name.startsWith(`${stack}_`) ? name.slice(stack.length + 1) : name;
