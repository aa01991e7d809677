# Starts one repmgr node. Like Bitnami's image, a node that restarts rejoins whichever other node is primary.
set -e
cd /var/lib/postgresql
cat > repmgr.conf <<EOF
node_id=${HOSTNAME#node}
node_name=$HOSTNAME
conninfo='host=$HOSTNAME user=repmgr dbname=repmgr connect_timeout=2'
data_directory='/var/lib/postgresql/data'
failover=automatic
monitor_interval_secs=1
reconnect_attempts=2
reconnect_interval=1
promote_command='repmgr standby promote -f $PWD/repmgr.conf'
follow_command='repmgr standby follow -f $PWD/repmgr.conf --upstream-node-id=%n'
pg_basebackup_options='--checkpoint=fast --no-sync'
EOF
run() { repmgr -f "$PWD/repmgr.conf" "$@"; }
# A promoted server leaves recovery before repmgr records it as the primary, and cloning relies on that record.
is_primary() {
  query="select not pg_is_in_recovery() from repmgr.nodes where node_name = '$1' and type = 'primary' and active"
  [ "$(psql -At "host=$1 user=repmgr connect_timeout=2" -c "$query")" = t ]
}

if [ "$HOSTNAME" = node1 ] && [ ! -d data ]; then
  initdb -N -A trust data
  printf 'host all all all trust\nhost replication all all trust\n' >> data/pg_hba.conf
  printf "listen_addresses='*'\nshared_preload_libraries=repmgr\nfsync=off\nwal_keep_size=64MB\n" >> data/postgresql.conf
  pg_ctl -D data -w start
  createuser -s repmgr && createdb -O repmgr repmgr
  run primary register
else
  until for primary in node1 node2 node3 ''; do [ -n "$primary" ] && is_primary "$primary" && break; done; [ -n "$primary" ]; do sleep 1; done
  rm -rf data
  run -h "$primary" -U repmgr -d repmgr standby clone
  pg_ctl -D data -w start
  # The record is written on the primary, and repmgrd exits if it has not reached this server yet.
  run standby register --force --wait-sync=60
fi
exec repmgrd -f "$PWD/repmgr.conf" --daemonize=false --no-pid-file
