const ports = (name: string, first: number) =>
  [0, 1, 2].map((index) => [`PAWS_${name}${index + 1}_PORT`, `${first + index}`] as const);

/** The environment for a stack with its own subnet and ports. Use ports below 32768, outside the ephemeral range. */
export const stackEnvironment = (subnet: string, from: number): Readonly<Record<string, string>> => ({
  PAWS_SUBNET_PREFIX: subnet,
  PAWS_BACKEND_RATE: '0',
  PAWS_BACKEND_PORT: `${from}`,
  ...Object.fromEntries([
    ...ports('ETCD', from + 10),
    ...ports('POSTGRES', from + 20),
    ...ports('PATRONI', from + 30),
    ...ports('REDIS', from + 40),
    ...ports('SENTINEL', from + 50),
  ]),
});
