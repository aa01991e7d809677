#!/bin/bash
# The namespaces behind machine.ts. ROOM is an empty folder of the machine's own.
#   machine.sh live ROOM NAME PROJECT NODE   is the machine until its standard input ends, then clears up
#   machine.sh in ROOM COMMAND…              runs inside it
#   machine.sh online ROOM COMMAND…          runs on its files with the host's network
#   machine.sh lend ROOM IMAGE…              copies the layers of the host's images to where its dockerd will look
set -eu
verb=$1 room=$2
shift 2
group=${room##*/}
hierarchies=$(findmnt --raw --noheadings --types cgroup,cgroup2 --output TARGET)

enter() { for top in $hierarchies; do echo $BASHPID >"$top/$1/cgroup.procs"; done; }

case $verb in
live)
  for top in $hierarchies; do
    mkdir -p "$top/$group/init"
    # A cpuset of cgroup v1 takes no process before it has processors and memory.
    for file in cpuset.cpus cpuset.mems; do
      if [ -e "$top/$file" ]; then tee "$top/$group/$file" "$top/$group/init/$file" <"$top/$file" >/dev/null; fi
    done
  done
  (
    enter "$group"
    exec unshare --cgroup bash "$0" split "$room" "$@"
  ) || true
  for top in $hierarchies; do find "$top/$group" -depth -type d -delete || true; done
  rm -rf --one-file-system "$room"
  ;;
split)
  enter "$group/init"
  exec unshare --net --uts --ipc --mount --pid --fork --kill-child bash "$0" boot "$room" "$@"
  ;;
boot)
  read -r pid _ </proc/self/stat # still the host's /proc, so the host's number
  echo "$pid" >"$room/pid"
  mkdir "$room"/{top,docker,containers}
  mount -t tmpfs tmpfs "$room/top"
  mkdir "$room"/top/{upper,work,root}
  mount -t overlay overlay -o "lowerdir=/,upperdir=$room/top/upper,workdir=$room/top/work" "$room/top/root"
  cd "$room/top/root"
  mount -t proc proc proc
  mount -t sysfs sysfs sys
  mount --rbind /dev dev
  for own in run dev/shm dev/net sys/fs/cgroup; do mount -t tmpfs tmpfs $own; done
  chmod 755 run
  mknod -m 666 dev/net/tun c 10 200
  for top in $hierarchies; do mount --mkdir --bind "$top/$group" ".$top"; done
  for shared in /tmp "$2"; do mount --mkdir --bind "$shared" ".$shared"; done
  # For every user, wherever the project and Node lie.
  mount --mkdir --bind "$2" opt/paws-top
  mount --mkdir --bind "${3%/*}" opt/node
  rm -f usr/local/bin/paws-top
  printf '#!/bin/sh\nexec /opt/node/node /opt/paws-top/dist/cli.js "$@"\n' >usr/local/bin/paws-top
  chmod 755 usr/local/bin/paws-top
  # An overlay cannot lie on an overlay.
  for data in docker containers; do mount --mkdir --bind "$room/$data" var/lib/$data; done
  mkdir -p old run/lock run/sshd
  rm -f etc/docker/key.json # Docker 20 has its id from this
  pivot_root . old
  cd /
  umount --lazy /old
  mount --make-rshared /
  hostname "$1"
  echo "127.0.0.1 localhost $1" >/etc/hosts
  tr -d - </proc/sys/kernel/random/uuid >/etc/machine-id
  ip link set lo up
  echo 1 >/proc/sys/net/ipv4/ip_forward
  echo ready
  cat >/dev/null
  # Under cgroup v1 a paused container does not die.
  find /sys/fs/cgroup -name freezer.state -exec sh -c 'echo THAWED >"$0"' {} \;
  ;;
in)
  enter "$group/init"
  exec nsenter --target "$(<"$room/pid")" --net --uts --ipc --mount --pid --cgroup --wdns="$PWD" -- "$@"
  ;;
online) exec nsenter --target "$(<"$room/pid")" --mount --pid -- "$@" ;;
lend)
  cd "$(docker info --format '{{.DockerRootDir}}')"
  {
    docker image inspect --format '{{.Id}}' "$@" | sed 's|sha256:|image/overlay2/imagedb/content/sha256/|'
    for layer in $(docker image inspect --format '{{json .GraphDriver.Data}}' "$@" | grep -oP '\w+(?=/diff)'); do
      echo "overlay2/$layer"
      echo "overlay2/l/$(<"overlay2/$layer/link")"
      dirname "$(grep -ls "$layer" image/overlay2/layerdb/sha256/*/cache-id)"
    done
  } | sort -u | xargs cp --archive --parents --target-directory "$room/docker"
  ;;
esac
