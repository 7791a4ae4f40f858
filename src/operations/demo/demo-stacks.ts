/** The stacks of the demo cluster. */

export interface DemoStack {
  readonly name: string;
  /** Relative to the specs directory. */
  readonly path: string;
  readonly compose: string;
}

const WEB = `services:
  web:
    image: nginx:alpine
    restart: always
    deploy:
      replicas: 4 # change this number, save, and watch
      endpoint_mode: dnsrr # also works where the kernel has no IPVS
`;

const SHOP: DemoStack = { name: 'shop', path: 'stacks/shop/compose.yaml', compose: WEB };

export const LOCAL_STACKS: readonly DemoStack[] = [SHOP];

export const WEB_SERVICE = 'shop_web';

/** A simulated cluster can publish a port without opening one on this computer. */
export const SIMULATED_STACKS: readonly DemoStack[] = [
  {
    ...SHOP,
    compose: `services:
  web:
    image: nginx:alpine
    restart: always
    ports: ["80:80"]
    deploy:
      replicas: 4 # change this number, save, and watch
`,
  },
];
