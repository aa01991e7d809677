"""Waits until Patroni can start without losing data.

While etcd has the cluster's keys, Patroni is safe by itself. Without them, the first member to start would lead: an
empty one runs initdb, and one with old data makes the others rewind. So the members compare their data directories
first, and the one with the newest goes ahead.

Time never shows that an absent member is gone. A member that goes ahead without one therefore records a gap: that
member, and its own position. A latecomer does not start if it has newer data than such a position, and only one of it
and the cluster knows that gap. Gaps are kept in etcd and, in case that loses its data again, in each data directory,
with which pg_basebackup and pg_rewind copy them.
"""
import base64
import functools
import http.client
import json
import os
import re
import socket
import subprocess
import sys
import threading
import time
import uuid
from pathlib import Path

DATA = Path('/var/lib/postgresql/data')
GAPS = DATA / 'paws-gaps.json'
FIRST_GAPS = Path('/tmp') / GAPS.name  # initdb needs an empty directory, so our wrapper of it moves this file there
GO_AHEAD = Path('/tmp/go-ahead')  # the user creates it to give up on the absent members, or on this member's own data
PREFIX = f"/service/{os.environ['PATRONI_SCOPE']}/"
POSITION_PORT = 8007  # a waiting member sends its position to whoever connects
EMPTY = []
# Seconds without a member coming or going, after which an empty member or a former primary goes ahead.
ALONE_SECONDS = 5  # for a former primary that is started alone
ABSENT_SECONDS = 30

# The members' hosts differ only in their last digit. The first member is the only one in the small profiles.
me = os.environ['PATRONI_RESTAPI_CONNECT_ADDRESS'].rpartition(':')[0]
members = [me[:-1] + digit for digit in '123']
peers = {member: 'unknown' for member in members if member != me}
last_log = None


def log(text):
    global last_log
    if text != last_log:
        print(time.strftime('%Y-%m-%d %H:%M:%S'), 'start:', text, flush=True)
    last_log = text


def encode(text):
    return base64.b64encode(text.encode()).decode()


def post(address, path, body, token=None):
    """Returns the JSON of a successful answer. Raises HTTPException with etcd's message for any other."""
    connection = http.client.HTTPConnection(address, timeout=2)
    try:
        connection.request('POST', f'/v3/{path}', json.dumps(body), {'Authorization': token} if token else {})
        response = connection.getresponse()
        if response.status != 200:
            raise http.client.HTTPException(response.read().decode())
        return json.load(response)
    finally:
        connection.close()


@functools.cache
def log_in(address):
    """Returns a token, or None if etcd requires no login."""
    login = {'name': os.environ.get('PATRONI_ETCD3_USERNAME'), 'password': os.environ.get('PATRONI_ETCD3_PASSWORD')}
    try:
        return post(address, 'auth/authenticate', login)['token']
    except http.client.HTTPException as error:
        if 'not enabled' not in str(error):
            raise
        return None


def call_etcd(method, name, **fields):
    """Sends a request about one of the cluster's keys until a member with a quorum answers, and returns the answer."""
    body = {'key': encode(PREFIX + name), **fields}
    began = time.monotonic()
    while True:
        problem = 'no member with a quorum answers'
        for address in os.environ['PATRONI_ETCD3_HOSTS'].split(','):
            try:
                return post(address, f'kv/{method}', body, log_in(address))
            except (OSError, http.client.HTTPException) as error:
                log_in.cache_clear()
                if 'authentication failed' in str(error):
                    problem = 'it rejects the password in PATRONI_ETCD3_PASSWORD'
        if time.monotonic() - began > 10:
            log(f'waiting for etcd: {problem}')
        time.sleep(0.1)


def has_key(name):
    return 'kvs' in call_etcd('range', name)


def parse_lsn(text):
    high, low = text.split('/')
    return int(high, 16) << 32 | int(low, 16)


@functools.cache
def read_position():
    """Returns the timeline, the last WAL record, and whether this was a primary. A larger list is newer."""
    if not (DATA / 'global/pg_control').exists():
        return EMPTY
    output = subprocess.check_output(['pg_controldata', DATA], text=True)
    control = dict(re.findall(r'^(.+?): +(.*)$', output, re.MULTILINE))
    timeline = int(control["Latest checkpoint's TimeLineID"])
    start = control["Latest checkpoint's REDO location"]
    history = max(DATA.glob('pg_wal/*.history'), default=None)
    if history and int(history.stem, 16) > timeline:
        timeline = int(history.stem, 16)
        start = re.findall(r'^\d+\t(\S+)', history.read_text(), re.MULTILINE)[-1]

    # pg_waldump ends with an error that names the last valid record.
    dump = ['pg_waldump', '--quiet', '--path', DATA / 'pg_wal', '--timeline', str(timeline), '--start', start]
    last = re.search(r'error in WAL record at (\w+/\w+)', subprocess.run(dump, capture_output=True, text=True).stderr)
    was_primary = 'recovery' not in control['Database cluster state']
    return [timeline, max(parse_lsn(start), parse_lsn(last[1]) if last else 0), was_primary]


@functools.cache
def publish_position():
    threading.Thread(target=serve, args=[read_position()], daemon=True).start()


def serve(position):
    with socket.create_server(('', POSITION_PORT)) as server:
        while True:
            with server.accept()[0] as connection:
                connection.sendall(json.dumps(position).encode())


def ask(peer):
    """Returns a peer's position, 'absent', or 'busy' if it is starting, paused, or already runs Patroni."""
    try:
        connection = socket.create_connection((peer, POSITION_PORT), timeout=1)
    except ConnectionRefusedError:
        return 'busy'
    except OSError:
        return 'absent'
    try:
        with connection:
            return json.loads(connection.recv(100))
    except (OSError, ValueError):
        return 'busy'


def watch(peer):
    while True:
        peers[peer] = ask(peer)
        time.sleep(0.1)


def format_gaps(gaps):
    return json.dumps({'version': 1, 'gaps': gaps})


def read_own_gaps():
    return json.loads(GAPS.read_text())['gaps'] if GAPS.exists() else {}


def save_gaps(gaps):
    path = FIRST_GAPS if read_position() == EMPTY else GAPS
    draft = path.with_suffix('.new')
    with draft.open('w') as file:
        file.write(format_gaps(gaps))
        file.flush()
        os.fsync(file.fileno())
    draft.replace(path)


def read_cluster_gaps():
    """Returns None if etcd has none, as in a cluster that an earlier release has founded."""
    entries = call_etcd('range', 'gaps').get('kvs')
    return json.loads(base64.b64decode(entries[0]['value']))['gaps'] if entries else None


def keep_gaps():
    """Runs beside Patroni, which restores only its own keys if etcd loses them while it runs."""
    gaps = read_own_gaps()
    while True:
        if not has_key('gaps'):
            call_etcd('put', 'gaps', value=encode(format_gaps(gaps)))
        time.sleep(1)


def find_obstacle(position, states, quiet_seconds):
    """Returns why this member must not go first, or None."""
    for peer, state in states.items():
        if state in ('unknown', 'busy'):
            return f'{peer} may have newer data, or may be about to lead'
        if state != 'absent' and (state > position or (state == position and peer < me)):
            return f'{peer} goes first, because its data is at least as new'

    absent = [peer for peer, state in states.items() if state == 'absent']
    if not absent or GO_AHEAD.exists():
        return None
    if position != EMPTY and not position[-1]:
        return (f"{' and '.join(absent)} may have newer data than this standby. If that data is gone for good, "
                f'run this in this container: touch {GO_AHEAD}')

    patience = ABSENT_SECONDS
    if len(absent) == len(states):
        if position != EMPTY:
            patience = ALONE_SECONDS
        elif me == members[0]:
            patience = 0
    if quiet_seconds < patience:
        return f"{' and '.join(absent)} may have newer data, and can start within {patience} s"
    return None


def wait_for_turn():
    position = read_position()
    publish_position()
    states, changed_at = None, None
    # Patroni never runs initdb once `initialize` exists. That key appears before the first member has won the election.
    while not has_key('initialize' if position == EMPTY else 'leader'):
        if states != peers:
            states, changed_at = dict(peers), time.monotonic()
        obstacle = find_obstacle(position, states, time.monotonic() - changed_at)
        if obstacle is None:
            absent = [peer for peer, state in states.items() if state == 'absent']
            gaps = read_own_gaps() | {str(uuid.uuid4()): {'member': peer, 'position': position} for peer in absent}
            save_gaps(gaps)
            call_etcd('put', 'gaps', value=encode(format_gaps(gaps)))
            return
        log(f'waiting: etcd does not know this cluster, and {obstacle}')
        time.sleep(0.2)


def would_lose_data(has_refused):
    """Returns whether this member and the cluster have gone on from different data. If not, it adopts the gaps."""
    if not (DATA / 'global/pg_control').exists():
        return False
    own = read_own_gaps()
    known = read_cluster_gaps()
    if known is None:
        return has_refused
    unchecked = [gap for name, gap in known.items() if name not in own and gap['member'] == me]
    unchecked += [gap for name, gap in own.items() if name not in known]
    if any(read_position()[:2] > gap['position'][:2] for gap in unchecked) and not GO_AHEAD.exists():
        return True
    if known != own:
        save_gaps(known)
    return False


def wait_until_safe():
    has_refused = False
    while True:
        if not has_key('initialize'):
            wait_for_turn()
        if not would_lose_data(has_refused):
            return
        has_refused = True
        log('refusing to start: the cluster was started without the data of this member. Back up the volumes. '
            'To keep this data, remove the containers and volumes of the members that run PostgreSQL, run '
            f'"etcdctl del --prefix {PREFIX}" in an etcd container, and start all members. '
            'To discard it, remove the container and volume of this member')
        time.sleep(1)


if sys.argv[1:] == ['keep-gaps']:
    keep_gaps()

GO_AHEAD.unlink(missing_ok=True)  # a choice holds for one start
for member in peers:
    threading.Thread(target=watch, args=[member], daemon=True).start()
wait_until_safe()
# A cluster that began empty has another system identifier, which Patroni checks by itself (patroni/ha.py, _run_cycle).
if any(gap['position'] != EMPTY for gap in read_own_gaps().values()):
    subprocess.Popen([sys.executable, __file__, 'keep-gaps'])
