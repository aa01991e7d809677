import process from 'node:process';
import { sslVariables } from '../../base/ssl-modes.ts';
import type { Mend } from '../../drills/journal/heal.ts';
import { mender } from '../../drills/journal/mender.ts';
import { connectEngine } from '../../engine/connect.ts';
import type { Engine } from '../../engine/types.ts';
import { survey } from '../../systems/find/survey.ts';
import type { JournalEntry } from '../../systems/kit/drills/types.ts';

/** What undoing takes, connected when it is needed. */
export function healingMeans(env: NodeJS.ProcessEnv): {
  readonly connect: (host: string | null) => Promise<Engine>;
  readonly mend: Mend;
} {
  return {
    connect: (host) => connectEngine({ host, env }),
    mend: (undo, entry, engine) =>
      mender((project) =>
        withSslFlags(entry, async () => (await survey(engine, await engine.list(), { project })).access),
      )(undo, entry, engine),
  };
}

/** Discovers members with the TLS flags that an entry was written with, unless this process was given its own. */
async function withSslFlags<T>({ ssl }: JournalEntry, discover: () => Promise<T>): Promise<T> {
  const names = Object.values(sslVariables);
  if (ssl === undefined || names.some((name) => process.env[name])) return discover();
  Object.assign(process.env, { [sslVariables.mode]: ssl.mode ?? '', [sslVariables.rootCert]: ssl.rootCert ?? '' });
  try {
    return await discover();
  } finally {
    for (const name of names) delete process.env[name];
  }
}
