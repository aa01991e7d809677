/** Asks a member of the test's own etcd what a client without the password could ask, from that member's container. */
import { expect } from 'vitest';

/** Runs a shell script in a service's container, and returns its output. */
export type RunScript = (service: string, script: string) => Promise<string>;

const key = btoa('kept');
const put = { request_put: { key, value: btoa('changed') } };
/** etcd 3.5.16 accepted all but the first two without a login. */
const clientRequests = {
  'kv/range': { key },
  'kv/put': put.request_put,
  'kv/txn': { success: [{ request_txn: { success: [put] } }] },
  'kv/compaction': { revision: 1 },
  'lease/grant': { TTL: 60 },
  'maintenance/alarm': { action: 'ACTIVATE', alarm: 'NOSPACE' },
  'cluster/member/list': {},
};

const sendPlain = (port: number, request: string): string =>
  `bash -c 'exec 3<> /dev/tcp/$HOSTNAME/${port}; printf %s "$0" >&3; cat <&3' '${request}' 2>&1 || true`;

export async function expectClientPortClosed(sh: RunScript, member: string): Promise<void> {
  for (const [path, body] of Object.entries(clientRequests)) {
    const json = JSON.stringify(body);
    const request = `POST /v3/${path} HTTP/1.0\r\nContent-Length: ${json.length}\r\n\r\n${json}`;
    expect(await sh(member, sendPlain(2379, request)), path).toContain('user name is empty');
  }
}

export async function expectPeerPortClosed(sh: RunScript, member: string): Promise<void> {
  const request = 'GET /members HTTP/1.0\r\n\r\n';
  const sendWithTls = (options: string) =>
    sh(member, `printf '${request}' | openssl s_client -quiet -connect $HOSTNAME:2380 ${options} 2>&1 || true`);
  const certificateIn = (folder: string) => `-cert ${folder}/client.pem -key ${folder}/key.pem`;
  // These have the same names as the members' certificates, but come from another password.
  const createOthers = 'source /etc/paws/etcd/peers; tls_dir=/tmp/other; ETCDCTL_PASSWORD=other; create_certificates';
  await sh(member, `bash -c '${createOthers}'`);

  expect(await sendWithTls(certificateIn('/dev/shm/paws-peer-tls'))).toContain('peerURLs');
  expect(await sendWithTls(certificateIn('/tmp/other'))).toMatch(/alert (unknown ca|bad certificate)/);
  expect(await sendWithTls('')).toContain('alert certificate required');
  expect(await sh(member, sendPlain(2380, request))).not.toContain('HTTP/');
}
