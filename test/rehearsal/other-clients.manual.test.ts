/** Rehearses the libraries that the clients' benchmark lacks: each is recognised, fails by default, and passes with its fix. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { ByPlace } from '../../source/model/drills/client-libraries.ts';
import { otherPostgresLibraries } from '../../source/systems/postgres/clients/libraries.ts';
import { ensureDebianPackages, ensureNpmPackages, freePort } from '../helpers/programs.ts';
import { rehearse, type ShopServers, startShopServers } from './shops.ts';

const insert = 'insert into orders default values';
let servers: ShopServers;
let folder: string;
beforeAll(async () => {
  await ensureDebianPackages('golang-go', 'golang-github-lib-pq-dev', 'ruby-activerecord', 'ruby-pg', 'ruby-webrick');
  folder = await ensureNpmPackages('pg-promise');
  servers = await startShopServers();
});
afterAll(() => servers?.stop());

const goSource = ({ options = '', setup = '' }: ByPlace): string => `package main
import ("database/sql"; "net"; "net/http"; "os"; "time"; "github.com/lib/pq")
type conn struct{ net.Conn }
${options}
type dialer struct{}
func (d dialer) Dial(network, address string) (net.Conn, error) { return d.DialTimeout(network, address, 0) }
func (dialer) DialTimeout(network, address string, timeout time.Duration) (net.Conn, error) {
  c, err := net.DialTimeout(network, address, timeout)
  return conn{c}, err
}
func main() {
  connector, _ := pq.NewConnector(os.Getenv("DATABASE_URL"))
  connector.Dialer(dialer{})
  db := sql.OpenDB(connector)
  ${setup}
  http.ListenAndServe("127.0.0.1:"+os.Getenv("PORT"), http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
    tx, err := db.Begin()
    if err == nil { defer tx.Rollback(); _, err = tx.Exec("${insert}") }
    if err != nil || tx.Commit() != nil { w.WriteHeader(500) }
  }))
}`;

const rubySource = ({ onError = '' }: ByPlace): string => `
require 'active_record'
require 'webrick'
ActiveRecord::Base.establish_connection(ENV['DATABASE_URL'])
server = WEBrick::HTTPServer.new(BindAddress: '127.0.0.1', Port: ENV['PORT'])
server.mount_proc('/') do |_, response|
  ActiveRecord::Base.transaction { ActiveRecord::Base.connection.execute('${insert}') }
rescue ActiveRecord::StatementInvalid => error
  ${onError}
  response.status = 500
ensure
  ActiveRecord::Base.connection_pool.release_connection
end
server.start`;

const nodeSource = ({ options = '' }: ByPlace): string => `
const db = require('pg-promise')()({ connectionString: process.env.DATABASE_URL, ${options} });
require('node:http').createServer((_, response) => {
  db.none('${insert}').then(() => response.end(), () => response.writeHead(500).end());
}).listen(process.env.PORT, '127.0.0.1');`;

async function save(name: string, source: string): Promise<string> {
  await writeFile(join(folder, name), source);
  return join(folder, name);
}

/** Each returns the command of a program with this change. */
const builders = {
  Rails: async (change: ByPlace) => ['ruby', await save('shop.rb', rubySource(change))],
  'pg-promise': async (change: ByPlace) => [process.execPath, await save('shop.cjs', nodeSource(change))],
  async 'lib/pq'(change: ByPlace) {
    const env = { GO111MODULE: 'off', GOPATH: '/usr/share/gocode' };
    await execa('go', ['build', await save('shop.go', goSource(change))], { cwd: folder, env });
    return [join(folder, 'shop')];
  },
};

test.each([
  ['lib/pq', 'demotion'],
  ['lib/pq', 'blackhole'],
  ['pg-promise', 'demotion'],
  ['pg-promise', 'blackhole'],
  ['Rails', 'demotion'],
] as const)('%s in a %s', async (name, fault) => {
  async function runTrial(change: ByPlace) {
    const PORT = String(await freePort());
    const flags = ['--app', `http://127.0.0.1:${PORT}/`, '--only', fault, '--timeout', '8s'];
    const command = await builders[name](change);
    const { trials, report } = await rehearse(['rehearse', servers.urls.postgres, ...flags, '--', ...command], {
      PORT,
    });
    return trials[0] ?? report.why;
  }

  const change = otherPostgresLibraries.find((library) => library.name === name)?.changes[fault] ?? {};
  expect(await runTrial({})).toMatchObject({
    verdict: 'failed',
    fixes: [expect.any(String), expect.stringContaining(name)],
  });
  expect(await runTrial(change)).toMatchObject({ outcome: 'recovered' });
});
