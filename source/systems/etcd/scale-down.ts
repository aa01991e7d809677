import { formatList } from '../../base/format.ts';
import { redundancyWarnings, type ScaleDownRules } from '../kit/actions/scale-down.ts';

export const etcdScaleDownRules: ScaleDownRules = {
  /** Stopped members still count, so the remaining ones must be a majority of all, or the systems that use etcd fail. */
  obstacle({ stackState: { report }, remains, hasDependents }) {
    const { etcd } = report;
    const voters = (etcd?.members ?? []).filter(({ learner }) => !learner);
    const stay = voters.filter(({ name }) => remains(name)).map(({ name }) => name);
    if (etcd === null || stay.length === voters.length || stay.length >= etcd.quorum.needed) return null;
    if (stay.length === 0 && !hasDependents) return null;
    const left = stay.length === 0 ? 'none' : `only ${formatList(stay)}`;
    return `etcd requires ${etcd.quorum.needed} of its ${etcd.quorum.size} members, but ${left} would remain: remove the others from the cluster first (etcdctl member remove ID)`;
  },
  effects: (_seen, sizes) => redundancyWarnings('etcd', sizes),
};
