import { Duplex, type Readable, type Writable } from 'node:stream';

export const joinStreams = (readable: Readable, writable: Writable): Duplex =>
  // @ts-expect-error @types/node 26 declares this form only for web streams, but Node.js takes its own too.
  Duplex.from({ readable, writable });
