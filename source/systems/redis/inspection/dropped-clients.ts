import type { LogRules } from '../../contract/diagnosis/inspection.ts';

const source = 'redis src/networking.c';

const outputBufferCause = (flag: string, kind: string) => ({
  pattern: new RegExp(`flags=\\w*${flag}.* output buffer limits`),
  cause: 'its output buffer is full',
  fix: `Raise the "${kind}" class of client-output-buffer-limit with CONFIG SET, and in the configuration. Or send that client less at a time.`,
  source,
});

/**
 * Recognises the log lines about clients that Redis dropped with work pending. Drivers reconnect silently, so these may
 * be the only trace. Each describes the client as CLIENT LIST does: `id=7 addr=10.0.0.2:51234 … flags=N`
 * (src/networking.c). The flag S marks a replica, P a subscriber, and O a MONITOR client, which loses no work.
 */
export const droppedClientRules: LogRules = {
  alsoProblems: /Evicting client: /,
  // This matches the description of any client but a MONITOR.
  lostWork: /\bid=\d+ addr=\S+ flags=(?!\w*O)/,
  // These fields of the description are left out of a quoted line, so that its cause stays visible.
  clutter: / (?:laddr|fd)=.{0,500}?(?= flags=)| db=\d+ sub=\d+(?: [\w-]+=\S*)+| \(qbuf initial bytes: .*/g,
  recurringCauses: [
    outputBufferCause('S', 'replica'),
    outputBufferCause('P', 'pubsub'),
    outputBufferCause('', 'normal'),
    {
      pattern: /max query buffer/,
      cause: 'a command is too large',
      fix: 'Raise client-query-buffer-limit, or send smaller commands.',
      source,
    },
    { pattern: /Evicting client/, cause: 'clients use too much memory', fix: 'Raise maxmemory-clients.', source },
  ],
};
