#!/bin/bash
# Creates the namespaces of a disposable machine for machine.ts. DIR is an empty directory for that machine.
#   machine.sh run DIR NAME PROJECT NODE LAYER
#                                          runs the machine until standard input closes, then cleans up
#   machine.sh in DIR COMMAND…             runs a command inside the machine
#   machine.sh online DIR COMMAND…         runs a command with the machine's files and the host's network
#   machine.sh copy-images DIR IMAGE…      copies the layers of the host's images to the machine's Docker directory
#   machine.sh copy-packages DIR           gives the machine its own copy of the host's package database, once
set -eu
verb=$1 dir=$2
shift 2
group=${dir##*/}
hierarchies=$(findmnt --raw --noheadings --types cgroup,cgroup2 --output TARGET)

enter() { for top in $hierarchies; do echo $BASHPID >"$top/$1/cgroup.procs"; done; }

case $verb in
run)
  for top in $hierarchies; do
    mkdir -p "$top/$group/init"
    # A cpuset of cgroup v1 accepts no process until it has CPUs and memory nodes.
    for file in cpuset.cpus cpuset.mems; do
      if [ -e "$top/$file" ]; then tee "$top/$group/$file" "$top/$group/init/$file" <"$top/$file" >/dev/null; fi
    done
  done
  (
    enter "$group"
    exec unshare --cgroup bash "$0" split "$dir" "$@"
  ) || true
  for top in $hierarchies; do find "$top/$group" -depth -type d -delete || true; done
  rm -rf --one-file-system "$dir"
  ;;
split)
  enter "$group/init"
  exec unshare --net --uts --ipc --mount --pid --fork --kill-child bash "$0" boot "$dir" "$@"
  ;;
boot)
  read -r pid _ </proc/self/stat # still the host's /proc, so this is the pid on the host
  echo "$pid" >"$dir/pid"
  mkdir "$dir"/{top,docker,containers}
  mount -t tmpfs tmpfs "$dir/top"
  mkdir "$dir"/top/{upper,work,root}
  if [ -n "$4" ]; then cp --archive "$4/." "$dir/top/upper"; fi
  mount -t overlay overlay -o "lowerdir=/,upperdir=$dir/top/upper,workdir=$dir/top/work" "$dir/top/root"
  cd "$dir/top/root"
  mount -t proc proc proc
  mount -t sysfs sysfs sys
  mount --rbind /dev dev
  for own in run dev/shm dev/net sys/fs/cgroup; do mount -t tmpfs tmpfs $own; done
  chmod 755 run
  mount --mkdir --bind ../upper run/changes
  mknod -m 666 dev/net/tun c 10 200
  for top in $hierarchies; do mount --mkdir --bind "$top/$group" ".$top"; done
  for shared in /tmp "$2"; do mount --mkdir --bind "$shared" ".$shared"; done
  # Make the project and Node readable by every user, wherever they are installed.
  mount --mkdir --bind "$2" opt/paws-top
  mount --mkdir --bind "${3%/*}" opt/node
  rm -f usr/local/bin/paws-top
  printf '#!/bin/sh\nexec /opt/node/node /opt/paws-top/dist/cli.js "$@"\n' >usr/local/bin/paws-top
  chmod 755 usr/local/bin/paws-top
  # overlayfs cannot use another overlay as its upper directory.
  for data in docker containers; do mount --mkdir --bind "$dir/$data" var/lib/$data; done
  mkdir -p old run/lock run/sshd
  rm -f etc/docker/key.json # Docker 20 derives its engine id from this key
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
  # Under cgroup v1 a frozen process cannot be killed, so thaw paused containers.
  find /sys/fs/cgroup -name freezer.state -exec sh -c 'echo THAWED >"$0"' {} \;
  ;;
in)
  enter "$group/init"
  exec nsenter --target "$(<"$dir/pid")" --net --uts --ipc --mount --pid --cgroup --wdns="$PWD" -- "$@"
  ;;
online)
  enter "$group/init"
  exec nsenter --target "$(<"$dir/pid")" --mount --pid -- "$@"
  ;;
copy-packages)
  [ ! -e "$dir/dpkg" ] || exit 0
  cp --archive /var/lib/dpkg /var/lib/apt "$dir"
  for name in dpkg apt; do nsenter --target "$(<"$dir/pid")" --mount mount --bind "$dir/$name" /var/lib/$name; done
  ;;
copy-images)
  cd "$(docker info --format '{{.DockerRootDir}}')"
  {
    docker image inspect --format '{{.Id}}' "$@" | sed 's|sha256:|image/overlay2/imagedb/content/sha256/|'
    for layer in $(docker image inspect --format '{{json .GraphDriver.Data}}' "$@" | grep -oP '\w+(?=/diff)'); do
      echo "overlay2/$layer"
      echo "overlay2/l/$(<"overlay2/$layer/link")"
      dirname "$(grep -ls "$layer" image/overlay2/layerdb/sha256/*/cache-id)"
    done
  } | sort -u | xargs cp --archive --parents --target-directory "$dir/docker"
  ;;
esac
