import type { CodeRows } from './row.ts';

/** The codes of the findings about the machine. */
export const machineCodes = {
  'machine.engine': {
    levels: [],
    meaning: 'No container engine is available.',
  },
  'machine.engine-version': {
    levels: [],
    meaning: 'The engine lacks parts of the API that Compose and paws-top use.',
    traits: ['acceptable'],
  },
  'machine.compose': {
    levels: [],
    meaning: 'Docker Compose v2 is not installed.',
    traits: ['acceptable'],
  },
  'machine.memory': {
    levels: [],
    meaning: 'The machine has too little memory for the profile.',
    traits: ['acceptable'],
  },
  'machine.disk': {
    levels: [],
    meaning: "The disk of the engine's data directory is nearly full.",
    traits: ['acceptable'],
  },
  'machine.inotify': {
    levels: [],
    meaning: 'The inotify limits, which all containers share, are too low.',
    traits: ['acceptable'],
  },
  'machine.clock': {
    levels: [],
    meaning: "The engine's clock differs from this machine's.",
    traits: ['acceptable'],
  },
  'machine.subnet': {
    levels: [],
    meaning: "The stack's subnet overlaps another network.",
    traits: ['acceptable'],
  },
  'machine.ports': {
    levels: [],
    meaning: 'Another process listens on a port that a stopped service publishes.',
    traits: ['acceptable'],
  },
  'machine.address-rules': {
    levels: [],
    meaning: 'NAT rules remain from a removed network.',
    traits: ['acceptable'],
  },
  'machine.cgroup': {
    levels: [],
    meaning: 'The CPU and memory usage of containers cannot be read.',
    traits: ['acceptable'],
  },
  'machine.listed-member': {
    levels: [],
    meaning: 'A server that is given by address refuses the connection or the login.',
  },
  'machine.unverified-connection': {
    levels: [],
    meaning: 'A connection that leaves this machine does not verify the server.',
    traits: ['acceptable'],
  },
} as const satisfies CodeRows;
