import { type FakeServer, startServer } from './fake-server.ts';

/** A reply to be encoded as RESP2. An Error becomes an error reply with its message unchanged. */
export type Reply = string | number | Error | readonly Reply[];

/**
 * Starts a RESP2 server that passes each command, in lower case, to `answer`, which may keep `push` to send unsolicited
 * messages later. `writes` counts the chunks of data received.
 */
export async function startRedis(
  answer: (command: readonly string[], connection: number, push: (reply: Reply) => void) => Reply,
): Promise<FakeServer & { readonly writes: () => number }> {
  let writes = 0;
  const server = await startServer((socket, nth) => {
    let pending = '';
    const push = (reply: Reply): void => {
      socket.write(encode(reply));
    };
    socket.on('data', (chunk) => {
      writes += 1;
      pending += chunk.toString();
      const { commands, rest } = decode(pending);
      pending = rest;
      socket.write(commands.map((command) => encode(answer(command, nth, push))).join(''));
    });
  });
  return { ...server, writes: () => writes };
}

function encode(reply: Reply): string {
  if (reply instanceof Error) return `-${reply.message}\r\n`;
  if (typeof reply === 'number') return `:${reply}\r\n`;
  if (typeof reply === 'string') return `$${Buffer.byteLength(reply)}\r\n${reply}\r\n`;
  return `*${reply.length}\r\n${reply.map(encode).join('')}`;
}

/** Parses the complete commands (arrays of bulk strings) and returns them with the unparsed remainder. */
function decode(text: string): { commands: string[][]; rest: string } {
  const commands: string[][] = [];
  let rest = text;
  while (rest.startsWith('*')) {
    const count = Number.parseInt(rest.slice(1), 10);
    const lines = rest.split('\r\n');
    if (lines.length < 2 + 2 * count) break;
    commands.push(
      lines
        .slice(1, 1 + 2 * count)
        .filter((_, index) => index % 2 === 1)
        .map((arg) => arg.toLowerCase()),
    );
    rest = lines.slice(1 + 2 * count).join('\r\n');
  }
  return { commands, rest };
}
