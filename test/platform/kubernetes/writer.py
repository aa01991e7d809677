"""An independent client in a pod. Prints `SYSTEM ID EPOCH_MS` for each acknowledged write, about 20 a second."""
import itertools, os, queue, socket, sys, threading, time
import psycopg2

ids = itertools.count(int(time.time() * 1000))


def start(work, *args):
    thread = threading.Thread(target=work, args=args, daemon=True)
    thread.start()
    return thread


def connect_postgres():
    connection = psycopg2.connect(host='paws', user='paws', password=os.environ['APP_PASSWORD'], connect_timeout=2)
    connection.autocommit = True
    cursor = connection.cursor()
    cursor.execute('show transaction_read_only')
    if cursor.fetchone() != ('off',):
        raise OSError('read-only')
    return lambda id: cursor.execute('insert into independent values (%s)', (id,))


def connect_redis(host):
    stream = socket.create_connection((host, 6379), 1).makefile('rwb', 0)

    def send(command, expected):
        stream.write(f'{command}\r\n'.encode())
        if stream.readline().strip() != expected:
            raise OSError('refused')

    send(f'auth {os.environ["REDIS_PASSWORD"]}', b'+OK')
    return lambda id: send(f'sadd independent {id}', b':1')


def write_forever(system, connect):
    """Starts a connection attempt every 50 ms while it has none, and gives a write one second."""
    connections, write = queue.LifoQueue(), None

    def attempt(work, results):
        try:
            results.put(work())
        except (OSError, psycopg2.Error) as error:
            results.put(error)

    while True:
        next_at = time.time() + 0.05
        if write is None:
            start(attempt, connect, connections)
            while write is None and time.time() < next_at:
                found = None if connections.empty() else connections.get()
                write = found if callable(found) else None
                time.sleep(0.005)
        if write is not None:
            id, results, connections = next(ids), queue.Queue(), queue.LifoQueue()
            start(attempt, lambda own=write: own(id), results).join(1)
            if not results.empty() and results.get() is None:
                os.write(1, f'{system} {id} {time.time() * 1000:.0f}\n'.encode())
            else:
                write = None
        time.sleep(max(0, next_at - time.time()))


if sys.argv[1] == 'patroni':
    write_forever('patroni', connect_postgres)
for thread in [start(write_forever, 'redis', lambda n=n: connect_redis(f'redis-{n}')) for n in range(3)]:
    thread.join()
