import type { MemberAccess } from '../../source/model/access.ts';
import { startHttp } from '../drills/fake-etcd.ts';
import { threeMembersOf } from '../drills/signals.ts';
import { accessTo } from '../systems/fake-server.ts';

export type RecordedPatroniRequest = { readonly member: string; readonly request: string; readonly body: unknown };

/** A fake Patroni REST API on three members. `onGet` answers GET requests, unless it returns null; all other requests are recorded. */
export async function fakePatroni(options: {
  readonly config?: object;
  readonly onGet?: (member: string, path: string) => object | null;
  readonly onChange?: (recorded: RecordedPatroniRequest) => { readonly status?: number; readonly body: unknown };
}): Promise<{ access: readonly MemberAccess[]; changes: RecordedPatroniRequest[] }> {
  const { config = {}, onGet = () => ({}), onChange = () => ({ body: 'done' }) } = options;
  const changes: RecordedPatroniRequest[] = [];
  const access: MemberAccess[] = [];
  for (const member of threeMembersOf('patroni')) {
    const { port } = await startHttp((path, body, _response, { method }) => {
      if (method === 'GET') {
        const answer = path === '/config' ? config : onGet(member.name, path);
        return answer === null ? null : { body: answer };
      }
      const recorded = { member: member.name, request: `${method} ${path}`, body };
      changes.push(recorded);
      return onChange(recorded);
    });
    access.push({ ...accessTo(port, 'patroni'), member, credentials: { username: 'patroni', password: 'hush-hush' } });
  }
  return { access, changes };
}
