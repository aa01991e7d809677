import { Duplex } from 'node:stream';
import type { MemberAccess } from '../../source/model/access.ts';
import type { ContainerDetails } from '../../source/platform/container.ts';
import type { Capabilities, ExecOptions } from '../../source/platform/platform.ts';
import type { DumpScope } from '../../source/systems/postgres/backup/dump-scope.ts';
import { containerWith } from '../platform/containers.ts';

export type FakeProcess = {
  readonly argv: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  /** Resolves with everything written to stdin, once stdin has ended. */
  readonly stdin: Promise<string>;
  writeStdout(text: string): void;
  writeStderr(text: string): void;
  exit(code: number): void;
  /** Simulates a lost connection. */
  dropConnection(): void;
};

/** A fake engine exec whose processes are controlled by `act`. */
export function fakeExec(act: (process: FakeProcess) => void): Capabilities['exec'] {
  return async (_id, argv, options: ExecOptions = {}) => {
    const written: Buffer[] = [];
    const stdin = Promise.withResolvers<string>();
    const stdio = new Duplex({
      read: () => {},
      write(chunk: Buffer, _encoding, done) {
        written.push(chunk);
        done();
      },
      final(done) {
        stdin.resolve(Buffer.concat(written).toString());
        done();
      },
    });
    const process: FakeProcess = {
      argv,
      env: options.env ?? {},
      stdin: stdin.promise,
      writeStdout: (text) => void stdio.push(text),
      writeStderr: (text) => options.onStderr?.(Buffer.from(text)),
      exit(code) {
        options.onExit?.(code);
        stdio.push(null);
      },
      dropConnection: () => void stdio.destroy(new Error('the connection was closed')),
    };
    setImmediate(() => act(process));
    return stdio;
  };
}

/** Returns the connection details and the container of a Patroni member. */
export const fakePatroniMember = (
  name: string,
): { readonly access: MemberAccess; readonly details: ContainerDetails } => ({
  access: {
    member: { name, system: 'patroni', container: `paws-${name}-1`, aliases: [] },
    endpoint: null,
    credentials: { username: null, password: null },
    postgres: { endpoint: null, credentials: { username: 'postgres', password: 'hush-hush' }, database: 'postgres' },
    tls: false,
  },
  details: containerWith({ container: { name: `paws-${name}-1` }, env: { PATRONI_REWIND_USERNAME: 'rewinder' } }),
});

/** What a superuser sees of the server of `sampleDump`. */
export const superuserScope: DumpScope = {
  role: 'postgres',
  isSuperuser: true,
  readsPasswords: true,
  current: 'postgres',
  hasTables: false,
  databases: ['postgres', 'paws', 'template1'].map((name) => ({
    name,
    allowsConnections: true,
    isReadable: true,
    hasSubscriptions: false,
  })),
};

/** Answers the query that precedes a backup, and passes any other process to `act`. */
export const answerScopeQuery =
  (act: (process: FakeProcess) => void, scope = superuserScope) =>
  (process: FakeProcess): void => {
    if (process.argv.some((word) => word.includes('readsPasswords'))) {
      process.writeStdout(JSON.stringify(scope));
      process.exit(0);
    } else act(process);
  };
