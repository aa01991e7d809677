import { type FakeServer, startServer } from '../fake-server.ts';

/** Starts a server that rejects the startup message with an error, as Postgres does. */
export function startRefusingServer(code: string, text: string): Promise<FakeServer> {
  const fields = Buffer.from(`SFATAL\0VFATAL\0C${code}\0M${text}\0\0`);
  const length = Buffer.alloc(4);
  length.writeInt32BE(fields.length + 4);
  return startServer((socket) => {
    // The client first requests TLS.
    socket.once('data', () => {
      socket.write('N');
      socket.once('data', () => socket.end(Buffer.concat([Buffer.from('E'), length, fields])));
    });
  });
}
