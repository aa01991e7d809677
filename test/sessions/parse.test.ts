import { expect, test } from 'vitest';
import { parseRedisClientList, parseSlowLog } from '../../source/systems/redis/clients/sessions.ts';

const line = (parts: string): string => `${parts} fd=8 sub=0 psub=0 multi=-1 tot-mem=22426 events=r`;

test('parses Redis clients and omits replicas, Sentinels and paws-top itself', () => {
  const text = [
    line('id=7 addr=172.20.0.9:5512 name=web age=90 idle=4 flags=N db=2 cmd=get user=app'),
    line('id=8 addr=[fd00::9]:5513 name= age=9 idle=7 flags=b db=0 cmd=blpop user=default'),
    line('id=9 addr=172.20.0.3:6379 name= age=9 idle=0 flags=S db=0 cmd=replconf user=default'),
    line('id=10 addr=172.20.0.4:5 name=sentinel-2b1-cmd age=9 idle=0 flags=N db=0 cmd=ping user=default'),
    line('id=11 addr=/tmp/redis.sock:0 name=paws-top age=9 idle=0 flags=U db=0 cmd=client|list user=default'),
    '',
  ].join('\n');
  expect(parseRedisClientList(text)).toMatchObject([
    {
      id: '7',
      address: '172.20.0.9',
      user: 'app',
      database: 'db2',
      state: 'idle',
      sinceMs: 4_000,
      waits: null,
      query: 'get',
    },
    { id: '8', address: 'fd00::9', state: 'active', waits: 'blpop' },
  ]);
});

test('passwords in the slow log are redacted', () => {
  const commands = ['auth app hush', 'config set requirepass hush', 'acl setuser app >hush', 'keys *'];
  const entries = parseSlowLog(commands.map((text, id) => [id, 1, 12_000, text.split(' '), '172.20.0.9:5', '']));
  expect(entries.map(({ command }) => command)).toEqual([
    'auth … …',
    'config set requirepass …',
    'acl setuser … …',
    'keys *',
  ]);
});
