type Invocation = {
  readonly args: readonly string[];
  /** Without flags, the command means the included stack, wherever it runs. */
  readonly isForIncludedStack?: true;
};

const ownFile = ['--compose-file', 'compose.yaml'];

/** The commands that change a stack or print its passwords, in an order in which they can run in a project's folder. */
export const changingCommands: readonly Invocation[] = [
  { args: ['env'] },
  { args: ['break', 'kill', 'db', '--yes', '--', 'true'] },
  { args: ['heal'] },
  { args: ['drill', '--file', 'pause.yaml', '--yes'] },
  { args: ['measure', '--settle', '500ms', '--', 'true'] },
  { args: ['backup', 'dump.sql'] },
  { args: ['restore', 'dump.sql', '--yes'] },
  { args: ['profile', 'cached', '--yes', ...ownFile] },
  { args: ['up', 'cached', ...ownFile] },
  { args: ['down', '--volumes'], isForIncludedStack: true },
  { args: ['down', '--volumes', ...ownFile] },
];

/** The commands that only watch a stack or relay its clients, or that select none. */
export const otherCommands: readonly string[] = [
  'status',
  'logs',
  'events',
  'record',
  'metrics',
  'replay',
  'rehearse',
  'relay',
  'trace',
  'doctor',
  'init',
  'trust',
  'keys',
  'completion',
  'help',
];
