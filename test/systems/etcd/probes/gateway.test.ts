import { expect, onTestFinished, test } from 'vitest';
import { etcdPrefixRange, openEtcdGateway, toBase64 } from '../../../../source/systems/clients/etcd-api/gateway.ts';
import { startHttp } from '../../../drills/fake-etcd.ts';
import { errorWithCode } from '../../../helpers/code-matchers.ts';
import { accessTo } from '../../fake-server.ts';

const credentials = { username: 'root', password: 'a secret' };

function open(port: number, more: object = {}) {
  const gateway = openEtcdGateway(accessTo(port, 'etcd', more));
  onTestFinished(gateway.close);
  return gateway;
}

test('with credentials, each request carries a token, and a rejected token is renewed', async () => {
  let valid = 'one';
  const sentTokens: (string | undefined)[] = [];
  const { port, requests } = await startHttp((path, _body, _response, { headers }) => {
    if (path === '/v3/auth/authenticate') return { body: { token: valid } };
    sentTokens.push(headers.authorization);
    if (headers.authorization === valid) return { body: { fine: true } };
    return { status: 401, body: { error: 'etcdserver: invalid auth token' } };
  });
  const { call } = open(port, { credentials });
  expect(await call('/v3/kv/range', {}, 1_000)).toEqual({ fine: true });
  valid = 'two';
  expect(await call('/v3/kv/range', {}, 1_000)).toEqual({ fine: true });
  expect(sentTokens).toEqual(['one', 'one', 'two']);
  expect(requests[0]).toMatchObject({ body: { name: 'root', password: 'a secret' } });
});

test('without a quorum, the status is read, and the failed login is not taken for a wrong password', async () => {
  const { port } = await startHttp((path) =>
    path === '/v3/maintenance/status'
      ? { body: { fine: true } }
      : { status: 503, body: { error: 'etcdserver: no leader' } },
  );
  const { call } = open(port, { credentials });
  expect(await call('/v3/maintenance/status', {}, 1_000)).toEqual({ fine: true });
  await expect(call('/v3/kv/range', {}, 1_000)).rejects.toMatchObject(errorWithCode('rejected', 'no leader'));
});

test('a status that needs a login gets one, which a new connection to the member reuses', async () => {
  const { port, requests } = await startHttp((path, _body, _response, { headers }) => {
    if (path === '/v3/auth/authenticate') return { body: { token: 'one' } };
    return headers.authorization ? { body: {} } : { status: 400, body: { error: 'etcdserver: user name is empty' } };
  });
  const access = accessTo(port, 'etcd', { credentials });
  for (const path of ['/v3/maintenance/status', '/v3/kv/put']) {
    const gateway = openEtcdGateway(access);
    await gateway.call(path, {}, 1_000).finally(gateway.close);
  }
  expect(requests.map(({ path }) => path.split('/').at(-1))).toEqual(['status', 'authenticate', 'status', 'put']);
});

test('a watch that is cancelled for its token is opened again with a new one', async () => {
  let logins = 0;
  const { port } = await startHttp((path, _body, response, { headers }) => {
    if (path === '/v3/auth/authenticate') return { body: { token: String(++logins) } };
    const refusal = headers.authorization === '1' && {
      canceled: true,
      cancel_reason: 'etcdserver: invalid auth token',
    };
    response.writeHead(200).end(`${JSON.stringify({ result: { created: true, ...refusal } })}\n`);
    return null;
  });
  const received: unknown[] = [];
  await open(port, { credentials }).watch({ key: toBase64('x') }, (result) => received.push(result));
  expect(received).toEqual([{ created: true }]);
});

test('credentials cause no error when authentication is disabled', async () => {
  const { port } = await startHttp((path) =>
    path === '/v3/auth/authenticate'
      ? { status: 400, body: { error: 'etcdserver: authentication is not enabled' } }
      : { body: { fine: true } },
  );
  expect(await open(port, { credentials }).call('/v3/kv/range', {}, 1_000)).toEqual({ fine: true });
});

test.each([
  [
    { status: 500, body: { error: 'etcdserver: no leader' } },
    errorWithCode('rejected', 'etcd1', 'etcdserver: no leader'),
  ],
  [{ status: 404, body: 'not here' }, errorWithCode('rejected.no-gateway', 'etcd1')],
  [{ status: 200, body: '<html>' }, errorWithCode('garbage.not-json', 'etcd1')],
  [null, errorWithCode('timeout', 'etcd1', '0.2 s')],
])('the response %j gives the matching error code', async (answer, error) => {
  const { port } = await startHttp(() => answer);
  await expect(open(port).call('/v3/kv/range', {}, 200)).rejects.toMatchObject(error);
});

test('a watch delivers whole messages regardless of chunk boundaries, and ends when etcd ends it', async () => {
  const { port, requests } = await startHttp((_path, _body, response) => {
    response.writeHead(200);
    response.write('{"result":{"created":true}}\n{"result":{"ev');
    setTimeout(() => response.end('ents":[1]}}\n'), 20);
    return null;
  });
  const received: unknown[] = [];
  await open(port).watch({ ...etcdPrefixRange('/service/paws/'), start_revision: '7' }, (result) =>
    received.push(result),
  );
  expect(received).toEqual([{ created: true }, { events: [1] }]);
  const range = { key: toBase64('/service/paws/'), range_end: toBase64('/service/paws0') };
  expect(requests).toMatchObject([{ path: '/v3/watch', body: { create_request: { ...range, start_revision: '7' } } }]);
});

test.each([
  [{ status: 503, body: 'no leader' }, errorWithCode('rejected.http-status', '503', 'no leader')],
  [{ status: 200, body: 'hello\n' }, errorWithCode('garbage.not-json')],
])('a watch rejects on the response %j', async (answer, error) => {
  const { port } = await startHttp(() => answer);
  await expect(open(port).watch({ key: toBase64('x') }, () => undefined)).rejects.toMatchObject(error);
});
