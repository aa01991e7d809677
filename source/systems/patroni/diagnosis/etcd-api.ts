/**
 * Detects members that use etcd's v2 API (Patroni's `etcd` section) although etcd does not serve it. The API is off by
 * default since etcd 3.4, and was removed in 3.6 (etcd's changelog).
 */

import { isOlderVersion } from '../../../base/fields.ts';
import { formatList } from '../../../base/format.ts';
import { withRequestTimeout } from '../../../base/timeout.ts';
import { type Fix, toAdvice } from '../../../model/finding.ts';
import { patroniRiskyFixes } from '../../advice/risky-fixes/patroni.ts';
import { type ExaminedMember, formatMemberWithAddress } from '../../clients/connection.ts';
import { noEndpointError, toSocketError } from '../../clients/failures.ts';
import { openMemberHttpClient } from '../../clients/http.ts';
import type { MemberFact } from '../../contract/diagnosis/facts.ts';
import { probeTimeoutMs } from '../../contract/diagnosis/inspection.ts';
import { namesOf, type Rule } from '../../contract/diagnosis/rule.ts';
import { storeSettings } from './facts.ts';

/** The first path that Patroni requests from the v2 API (patroni/dcs/etcd.py, _get_members). */
const membersPath = '/v2/machines';

export const etcdApiRule: Rule<'patroni'> = {
  when: 'trouble',
  explains: [
    'patroni.all-down',
    'patroni.dcs-unreachable',
    'patroni.in-recovery',
    'patroni.leader-unknown',
    'patroni.member-refusing',
    'patroni.member-starting',
    'patroni.member-unhealthy',
    'patroni.member-unresponsive',
    'patroni.no-leader',
    'patroni.state-unknown',
  ],
  find({ members: all, coordinators, snapshot, clustersOf, read }) {
    const running = all.filter(({ isRunning }) => isRunning);
    const members = namesOf(running.filter((member) => read(storeSettings, member)?.section === 'etcd'));
    if (members.length === 0 || coordinators.length === 0) return [];
    if (!coordinators.map((server) => read(lacksV2Api, server)).every(Boolean)) return [];

    const servers = namesOf(coordinators);
    const versions = servers.map(
      (server) => snapshot.etcd?.find(({ name }) => name === server)?.reading.value?.version,
    );
    const canEnableV2 = versions.every((version) => version && isOlderVersion(version, '3.6.0'));
    const isWritable = clustersOf('patroni').find((cluster) =>
      namesOf(all).includes(cluster.members[0]?.name ?? ''),
    )?.writable;

    function chooseFix(): Fix {
      // The two APIs have separate keys, so members that use different ones would each elect a leader.
      if (members.length < running.length)
        return `Rename the \`etcd\` settings of ${formatList(members)} to \`etcd3\`, as on the other members, and restart Patroni there.`;
      return patroniRiskyFixes.moveToEtcd3.advise({ isWritable, canEnableV2 });
    }

    return [
      {
        code: 'patroni.etcd-v2-off',
        members,
        text: `etcd has its v2 API off, but Patroni on ${formatList(members)} uses it (\`etcd\` in place of \`etcd3\`)`,
        evidence: [`GET ${membersPath} on ${formatList(servers)} returns 404`],
        ...toAdvice(chooseFix()),
      },
    ];
  },
};

const lacksV2Api: MemberFact<boolean> = {
  name: 'etcd.lacks-v2',
  describe: (member) => `whether ${member} serves the API that Patroni uses`,
  read: lacksV2,
};

async function lacksV2({ access: { member, endpoint, tls } }: ExaminedMember): Promise<boolean> {
  const subject = formatMemberWithAddress(member.name, endpoint);
  if (endpoint === null) throw noEndpointError(subject);

  const client = openMemberHttpClient(endpoint, tls, subject);
  try {
    const { status } = await withRequestTimeout(client.getText(membersPath), probeTimeoutMs, subject);
    return status === 404;
  } catch (error) {
    throw toSocketError(subject, error);
  } finally {
    client.close();
  }
}
