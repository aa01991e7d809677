/** Faults from public bug reports, adapted to the profile `proxy`. A source is a repository and an issue on GitHub. */
import {
  type Change,
  dataDirectory,
  editFile,
  editHba,
  firewall,
  patroniSetting,
  pgbouncerCommand,
  postmaster,
  psql,
  redis,
  redisCli,
  redisSetting,
  setting,
  shell,
  sql,
} from './changes.ts';

export type ReportedFault = {
  readonly title: string;
  readonly source: string;
  /** `writes`: new clients cannot write. Otherwise they could not after a failover of that system. */
  readonly breaks: 'writes' | 'patroni' | 'redis' | 'etcd' | 'redundancy after a failover';
  /** Matches a message that names the cause. */
  readonly cause: RegExp;
  readonly changes: readonly Change[];
  /** Why paws-top does not diagnose this fault. */
  readonly gap?: string;
};

const setServersInHaproxy = (action: string): string => `python3 -c "
import base64, os, urllib.request as http
login = base64.b64encode(('patroni:' + os.environ['PATRONI_RESTAPI_PASSWORD']).encode()).decode()
body = b's=patroni1&s=patroni2&s=patroni3&b=primary&action=${action}'
http.urlopen(http.Request('http://haproxy:7000/', body, {'Authorization': 'Basic ' + login}))"`;

const signalWalReceiver = (signal: string): string =>
  `kill -${signal} $(grep -ls 'wal[r]eceiver' /proc/[0-9]*/cmdline | cut -d / -f 3)`;

const raiseEtcdAlarm = `python3 -c "
import urllib.request as http
http.urlopen('http://etcd1:2379/v3/maintenance/alarm', b'{\\"action\\": \\"ACTIVATE\\", \\"alarm\\": \\"NOSPACE\\", \\"memberID\\": 1}')"`;

/** A Sentinel remembers every peer that has ever announced itself like this. */
const announceSentinel = (n: number): string =>
  redisCli(`publish __sentinel__:hello 127.0.0.${n},1,${`${n}`.repeat(40)},0,paws,$REDIS_ANNOUNCE_IP,6379,0`);

const resetSentinelsAfterUndo = redis('sentinels', 'ping', 'sentinel reset paws');
const reconnectReplicas = redis('replicas', 'client kill type master', 'client kill type master');
const editPgbouncerPort = (port: number): Change =>
  editFile('pgbouncer', '/tmp/pgbouncer.ini', `s/port=5000/port=${port}/`, '1');

const renameDatabase = (from: string, to: string): string =>
  `alter database ${from} allow_connections false;
  select pg_terminate_backend(pid, 3000) from pg_stat_activity where datname = '${from}';
  alter database ${from} rename to ${to}; alter database ${to} allow_connections true`;

export const reportedFaults: readonly ReportedFault[] = [
  {
    title: "the leader's postmaster is stopped with SIGSTOP",
    source: 'patroni/patroni#1728',
    breaks: 'writes',
    cause: /hang|did not answer|no answer/,
    changes: [shell('leader', `kill -STOP ${postmaster}`, `kill -CONT ${postmaster}`)],
  },
  {
    title: 'the pre_promote script fails',
    source: 'patroni/patroni#1819',
    gap: 'only running the script would show that it fails',
    breaks: 'patroni',
    cause: /pre_promote/,
    changes: [patroniSetting('postgresql.pre_promote', '/bin/false')],
  },
  {
    title: "the standbys' pg_hba.conf has no entry for replication",
    source: 'patroni/patroni#894',
    breaks: 'redundancy after a failover',
    cause: /pg_hba/,
    changes: [editHba('standbys', '/^host replication/d')],
  },
  {
    title: "the leader's pg_hba.conf has no entry for the application",
    source: 'patroni/patroni#2129',
    breaks: 'writes',
    cause: /pg_hba/,
    changes: [editHba('leader', 's/^host all all/host all postgres,replicator,rewinder/')],
  },
  {
    title: "the leader's REST API refuses connections",
    source: 'patroni/patroni#2263',
    breaks: 'writes',
    cause: /patroni\.member-refusing/,
    changes: [firewall('leader', 'INPUT -p tcp --dport 8008 -j REJECT --reject-with tcp-reset')],
  },
  {
    title: 'synchronous_standby_names names a standby that is gone',
    source: 'patroni/patroni#3468',
    breaks: 'writes',
    cause: /synchronous_standby_names|sync standby/,
    changes: [setting('leader', 'synchronous_standby_names', 'gone')],
  },
  {
    title: 'the Sentinels cannot reach each other',
    source: 'redis/redis#1717',
    breaks: 'redis',
    cause: /NOQUORUM|cannot reach/,
    changes: [firewall('sentinels', 'OUTPUT ! -o lo -p tcp --dport 26379 -j DROP')],
  },
  {
    title: 'every Redis replica has priority 0',
    source: 'redis/redis#1893',
    breaks: 'redis',
    cause: /priority/,
    changes: [redisSetting('replicas', 'replica-priority', '0', '100')],
  },
  {
    title: "an application's ACL user exists only on the master",
    source: 'redis/redis#6738',
    breaks: 'redis',
    cause: /\bshop\b/,
    changes: [
      redis('master', "acl setuser shop on '>secret' '~*' +@all", 'acl deluser shop'),
      shell(
        'master',
        'setsid --fork redis-cli --user shop --pass secret blpop jobs 0 >/dev/null 2>&1; sleep 0.5',
        'true',
      ),
    ],
  },
  {
    title: 'only the Redis master has requirepass',
    source: 'redis/redis#2025',
    breaks: 'redis',
    cause: /requirepass|password/,
    changes: [
      shell('replicas', redisCli("config set requirepass ''"), 'redis-cli config set requirepass "$REDIS_PASSWORD"'),
    ],
  },
  {
    title: 'the database behind PgBouncer no longer exists',
    source: 'pgbouncer/pgbouncer#46',
    breaks: 'writes',
    cause: /does not exist/,
    changes: [sql('leader', renameDatabase('paws', 'gone'), renameDatabase('gone', 'paws'))],
  },
  {
    title: "PgBouncer's user list has a wrong password",
    source: 'pgbouncer/pgbouncer#649',
    breaks: 'writes',
    cause: /password|SASL/,
    changes: [editFile('pgbouncer', '/tmp/userlist.txt', 's/^"paws" "/&wrong/', '1')],
  },
  {
    title: "HAProxy's servers are disabled",
    source: 'haproxy/haproxy#2211',
    breaks: 'writes',
    cause: /maintenance|disabled/,
    changes: [shell('leader', setServersInHaproxy('maint'), setServersInHaproxy('ready'))],
  },
  {
    title: 'an etcd member was added but never started',
    source: 'etcd-io/etcd#10329',
    breaks: 'etcd',
    cause: /voter|never started/,
    changes: [
      shell(
        'etcdLeader',
        'etcdctl member add etcd4 --peer-urls http://127.0.0.1:12380',
        'etcdctl member remove $(etcdctl member list | grep :12380 | cut -d , -f 1)',
      ),
    ],
  },
  {
    // The corpus has an older recording of this report, with no login at all. The included stack cannot repeat that.
    title: "etcd rejects Patroni's login",
    source: 'patroni/patroni#3581',
    breaks: 'writes',
    cause: /authentication|password/,
    changes: [
      shell(
        'etcdLeader',
        'echo other | etcdctl user passwd root --interactive=false',
        'printenv ETCDCTL_PASSWORD | ETCDCTL_PASSWORD=other etcdctl user passwd root --interactive=false',
      ),
    ],
  },
  {
    title: 'a database is disabled in PgBouncer',
    source: 'pgbouncer/pgbouncer#5',
    breaks: 'writes',
    cause: /disabled/,
    changes: [pgbouncerCommand('disable paws', 'enable paws')],
  },
  {
    title: 'restore_command hangs, which blocks a promotion',
    source: 'patroni/patroni#3603',
    gap: 'a streaming standby does not run the command',
    breaks: 'patroni',
    cause: /restore_command/,
    changes: [patroniSetting('postgresql.recovery_conf.restore_command', 'sleep 600')],
  },
  {
    title: 'every standby lags by more than maximum_lag_on_failover',
    source: 'patroni/patroni#2151',
    breaks: 'patroni',
    cause: /behind/,
    changes: [
      patroniSetting('synchronous_mode', 'false', 'true'),
      shell('standbys', signalWalReceiver('STOP'), signalWalReceiver('CONT')),
      sql('leader', "select pg_logical_emit_message(false, 'lag', repeat('x', 3000000)); checkpoint", 'select'),
    ],
  },
  {
    title: 'strict synchronous mode has no standby',
    source: 'patroni/patroni#2019',
    breaks: 'writes',
    cause: /(missing|no) sync standby/,
    changes: [
      patroniSetting('synchronous_mode_strict', 'true'),
      editHba('leader', '/^host replication/d'),
      sql('leader', 'select pg_terminate_backend(pid) from pg_stat_replication', 'select'),
    ],
  },
  {
    title: 'the standbys cannot reach etcd',
    source: 'patroni/patroni#308',
    breaks: 'patroni',
    cause: /DCS|etcd/,
    changes: [firewall('standbys', 'OUTPUT -p tcp --dport 2379 -j DROP')],
  },
  {
    title: "an open transaction locks the application's table",
    source: 'nbari/pg_exporter#23',
    breaks: 'writes',
    cause: /\block/,
    changes: [
      shell(
        'leader',
        `PGAPPNAME=migration PGPASSWORD=$PAWS_APP_PASSWORD setsid --fork psql -U paws -c 'begin; lock students; select pg_sleep(600)' >/dev/null 2>&1; sleep 0.5`,
        psql("select pg_terminate_backend(pid) from pg_stat_activity where application_name = 'migration'"),
      ),
    ],
  },
  {
    title: 'the quorum is larger than the number of Sentinels',
    source: 'redis/redis#10621',
    breaks: 'redis',
    cause: /4 required|quorum/,
    changes: [redis('sentinels', 'sentinel set paws quorum 4', 'sentinel set paws quorum 2')],
  },
  {
    title: 'the Redis replicas hold more than their maxmemory',
    source: 'redis/redis-doc#1457',
    breaks: 'redis',
    cause: /maxmemory/,
    changes: [redisSetting('replicas', 'maxmemory', '512kb', '64mb')],
  },
  {
    title: "the Sentinels reject each other's password",
    source: 'redis/redis#11063',
    breaks: 'redis',
    cause: /password|WRONGPASS|NOAUTH/,
    changes: [
      redis(
        'sentinels',
        'sentinel config set sentinel-pass wrong',
        'sentinel config set sentinel-pass "$REDIS_PASSWORD"',
      ),
      redis('sentinels', 'client kill type normal', 'ping'),
    ],
  },
  {
    title: 'the Redis master has no masterauth',
    source: 'bitnami/bitnami-docker-redis-sentinel#24',
    breaks: 'redundancy after a failover',
    cause: /masterauth/,
    changes: [redisSetting('master', 'masterauth', "''", '"$REDIS_PASSWORD"')],
  },
  {
    title: 'CLIENT PAUSE WRITE was never ended',
    source: 'redis/redis#9467',
    breaks: 'writes',
    cause: /pause|hang/i,
    changes: [redis('master', 'client pause 600000 write', 'client unpause')],
  },
  {
    title: 'the Redis replicas cannot write to their disks',
    source: 'redis/redis#12012',
    breaks: 'redis',
    cause: /snapshot|MISCONF|disk/,
    changes: [
      redis('replicas', 'ping', 'save'),
      shell('replicas', `chmod 500 /data && ${redisCli('bgsave')}`, 'chmod 755 /data'),
    ],
  },
  {
    title: 'KILL in PgBouncer was not followed by RESUME',
    source: 'pgbouncer/pgbouncer#310',
    breaks: 'writes',
    cause: /paused/,
    changes: [pgbouncerCommand('kill paws', 'resume paws')],
  },
  {
    title: 'the etcd followers cannot reach each other',
    source: 'etcd-io/etcd#9611',
    gap: 'the logs take too long, and etcd_network_active_peers is unreliable after a restart',
    breaks: 'etcd',
    cause: /peer|:2380/,
    changes: [
      firewall(
        'etcdFollowers',
        'OUTPUT ! -o lo ! -d $ETCD_LEADER -p tcp --dport 2380 -j REJECT --reject-with tcp-reset',
      ),
    ],
  },
  {
    title: 'HAProxy reaches the health check port, but not PostgreSQL',
    source: 'DataDog/documentation#5608',
    breaks: 'writes',
    cause: /haproxy\.entry-point-failed/,
    changes: [firewall('haproxy', 'OUTPUT -p tcp --dport 5432 -j DROP')],
  },
  {
    title: 'a client left a pooled connection read-only',
    source: 'pgbouncer/pgbouncer#224',
    breaks: 'writes',
    cause: /read.only/,
    changes: [
      pgbouncerCommand('reconnect', 'reconnect'),
      shell(
        'leader',
        "PGPASSWORD=$PAWS_APP_PASSWORD psql -h pgbouncer -p 6432 -U paws -c 'set default_transaction_read_only = on'",
        'true',
      ),
    ],
  },
  {
    title: 'PgBouncer leads to a standby',
    source: 'cloudnative-pg/cloudnative-pg#1254',
    gap: 'a pooler for reads looks the same',
    breaks: 'writes',
    cause: /standby|replica|leader/,
    changes: [editPgbouncerPort(5001)],
  },
  {
    title: 'PgBouncer was reloaded with an address that it cannot connect to',
    source: 'pgbouncer/pgbouncer#498',
    breaks: 'writes',
    cause: /cannot log in to PostgreSQL|cannot connect/,
    changes: [editPgbouncerPort(5002)],
  },
  {
    title: "the replication role's password differs from Patroni's, while the standbys still stream",
    source: 'patroni/patroni#1489',
    breaks: 'redundancy after a failover',
    cause: /replicator|replication password/,
    changes: [
      sql(
        'leader',
        "alter role replicator password 'other'",
        "\\getenv password PATRONI_REPLICATION_PASSWORD\nalter role replicator password :'password'",
      ),
    ],
  },
  {
    title: "the standbys' data directories are not accessible",
    source: 'patroni/patroni#1826',
    breaks: 'patroni',
    cause: /Permission denied/,
    changes: [shell('standbys', `chmod 0 ${dataDirectory}`, `chmod 700 ${dataDirectory}`)],
  },
  {
    title: "the standbys' pg_hba.conf rejects Patroni itself",
    source: 'patroni/patroni#1229',
    breaks: 'patroni',
    cause: /pg_hba/,
    changes: [
      editHba('standbys', '/^local/d'),
      shell(
        'standbys',
        psql(
          "select pg_terminate_backend(pid) from pg_stat_activity where application_name ~ '^Patroni'",
          '-h 127.0.0.1',
        ),
        'true',
      ),
    ],
  },
  {
    title: 'every member but the leader is read-only once promoted',
    source: 'patroni/patroni#2134',
    breaks: 'patroni',
    cause: /default_transaction_read_only/,
    changes: [setting('standbys', 'default_transaction_read_only', 'on')],
  },
  {
    title: 'only the reserved connection slots are left',
    source: 'zammad/zammad-helm#52',
    breaks: 'writes',
    cause: /connection slots|max_connections|connections-exhausted/,
    changes: [
      shell(
        'leader',
        `setsid --fork python3 -c "
import os, time, psycopg2
held = []
open('/tmp/leak.pid', 'w').write(str(os.getpid()))
while True:
    try: held.append(psycopg2.connect(user='paws', password=os.environ['PAWS_APP_PASSWORD']))
    except psycopg2.OperationalError: time.sleep(1)" >/dev/null 2>&1; sleep 0.5`,
        'kill $(cat /tmp/leak.pid)',
      ),
    ],
  },
  {
    title: 'the Sentinels cannot reach the replicas, which still replicate',
    source: 'redis/redis#6414',
    breaks: 'redis',
    cause: /cannot reach/,
    changes: [
      firewall(
        'replicas',
        'INPUT ! -i lo -p tcp --dport 6379 -m iprange --src-range $SUBNET.3.11-$SUBNET.3.13 -j REJECT --reject-with tcp-reset',
      ),
    ],
  },
  {
    title: 'the replicas announce an address at which they do not listen',
    source: 'microsoftarchive/redis#340',
    breaks: 'redis',
    cause: /announce|127\.0\.0\.9/,
    changes: [
      resetSentinelsAfterUndo,
      reconnectReplicas,
      redisSetting('replicas', 'replica-announce-ip', '127.0.0.9', '$REDIS_ANNOUNCE_IP'),
      reconnectReplicas,
      redis('sentinels', 'sentinel reset paws', 'ping'),
    ],
  },
  {
    title: 'Sentinels that are gone still count towards the majority',
    source: 'redis/redis#1972',
    breaks: 'redis',
    cause: /3 of 6|sentinel\.stale/,
    changes: [resetSentinelsAfterUndo, shell('master', [2, 3, 4].map(announceSentinel).join(' && '), 'true')],
  },
  {
    title: "the Sentinels' password for Redis is wrong",
    source: 'redis/redis#4405',
    gap: "the Sentinels' logins to Redis are not probed",
    breaks: 'redis',
    cause: /auth-pass/,
    changes: [redis('sentinels', 'sentinel set paws auth-pass wrong', 'sentinel set paws auth-pass "$REDIS_PASSWORD"')],
  },
  {
    title: 'the replication user may not run PSYNC on the replicas',
    source: 'redis/redis#5833',
    breaks: 'redundancy after a failover',
    cause: /PSYNC/,
    changes: [redis('replicas', 'acl setuser default -psync', 'acl setuser default +@all')],
  },
  {
    title: "the Sentinels' user may not run a command of the promotion",
    source: 'valkey-io/valkey#2779',
    breaks: 'redis',
    cause: /CLIENT KILL/,
    changes: [redis('replicas', "acl setuser default '-client|kill'", 'acl setuser default +@all')],
  },
  {
    title: 'etcd has raised its NOSPACE alarm',
    source: 'k3s-io/k3s#4787',
    breaks: 'patroni',
    cause: /NOSPACE|quota/,
    changes: [shell('etcdLeader', 'true', 'etcdctl alarm disarm'), shell('leader', raiseEtcdAlarm, 'true')],
  },
];
