# Readers and writers of one dataset on one node, in either order and both launch modes. No reader writes, whatever is
# done to its bind mount, and a repair makes no container's volume writable.
# shellcheck shell=bash

ROOT=$STATE/root
RUNTIME=$ROOT/goosefs/default/data
keeper='' launcher='' containers=()

end() { # end SIGNAL PID...
    local pid
    for pid in "${@:2}"; do
        kill "-$1" "$pid" 2>/dev/null || true
        wait "$pid" 2>/dev/null || true
    done
}

stop_more() {
    end KILL "${containers[@]}"
    end TERM ${keeper:+"$keeper"} ${launcher:+"$launcher"}
    umount -Rl "$STATE/kubelet" 2>/dev/null || true
}

start_keeper() {
    fuse-keeper --socket "$ROOT/keeper.sock" 2>>"$STATE/keeper.log" &
    keeper=$!
    wait_for 30 "the keeper" fuse-keeperctl --socket "$ROOT/keeper.sock" list
}

start_launcher() {
    goosefs-fuse launcher --directory "$RUNTIME" 2>>"$STATE/launcher.log" &
    launcher=$!
}

start_node() { # start_node LAUNCH_MODE
    start_keeper
    [ "$1" = process ] || start_launcher
    csi-nodeplugin-fluid --nodeid=node --endpoint="unix://$STATE/csi/csi.sock" --no-registrar --launch-mode="$1" \
        --kubelet-root="$STATE/kubelet" --mount-root="$ROOT" --state-dir="$STATE/csi/journal" --clean-policy=OnDemand \
        --keeper-socket="$ROOT/keeper.sock" --fuse-program="$(command -v goosefs-fuse)" 2>>"$STATE/csi/plugin.log" &
    PLUGIN_PID=$!
    wait_for 30 "the node plugin" csi identity info
}

stop_node() {
    end TERM "$PLUGIN_PID" "$keeper" ${launcher:+"$launcher"}
    PLUGIN_PID='' keeper='' launcher=''
}

# The pod "view" has a dataset:// view. The others have the owner's claim, "reader" with readOnly: true.
volume_of() { if [ "$1" = view ]; then echo guest-view; else echo default-data; fi; }
target_of() { echo "$STATE/kubelet/pods/$1/volumes/kubernetes.io~csi/$(volume_of "$1")/mount"; }

publish() {
    local options=(--access-mode=RWX --attr writable=true)
    [ "$1" != view ] || options=(--access-mode=ROX)
    [ "$1" != reader ] || options+=(--readonly)
    expect "the volume of $1" csi_retried --kubelet-root="$STATE/kubelet" mount --volume-id="$(volume_of "$1")" --pod="$1" \
        --attr "fluid_path=$RUNTIME/goosefs-fuse" "${options[@]}"
}

unpublish() {
    local pod
    for pod; do
        expect "the end of $pod" csi --kubelet-root="$STATE/kubelet" umount --volume-id="$(volume_of "$pod")" --pod="$pod" >/dev/null
    done
    ! grep -F " $ROOT/" /proc/self/mountinfo || fail "a mount has outlived its last volume"
}

# start_container POD ro|rw: binds the volume as runc does, with HostToContainer. Sets `container` to its pid.
start_container() {
    rm -f "$STATE/started"
    # shellcheck disable=SC2016 # for the inner shell
    unshare --mount --propagation slave bash -ec 'mount --bind "$1" "$2/data"; mount -o "remount,bind,$3" "$2/data"
        : >"$2/started"; exec sleep infinity' container "$(target_of "$1")" "$STATE" "$2" &
    container=$!
    containers+=("$container")
    wait_for 30 "a container of $1" test -e "$STATE/started"
}

stop_containers() {
    end KILL "${containers[@]}"
    containers=()
}

inside() { nsenter --mount --target "$1" bash -ec "cd $STATE/data; $2"; }
reads() { [ "$(inside "$1" 'cat model')" = "$2" ]; }

expect_no_change() { # expect_no_change CONTAINER
    local change
    for change in 'echo x >model' 'echo x >>model' ': >new' 'rm model' 'mv model new' 'mkdir new' 'chmod 600 model' \
        'truncate -s 0 model' 'ln model new' 'ln -s model new'; do
        refuse inside "$1" "$change"
        expect_text "$STATE/output" "Read-only file system"
    done
}

share_node() { # share_node POD...: in the order of their arrival
    local pod
    local -A of
    for pod; do
        publish "$pod"
        start_container "$pod" rw
        of[$pod]=$container
    done
    for pod in view reader; do
        expect "the owner writes ($*)" inside "${of[owner]}" "echo '$pod $*' >model"
        expect "$pod reads that at once ($*)" reads "${of[$pod]}" "$pod $*"
        expect_no_change "${of[$pod]}"
    done
    # A privileged container can make the file system writable, but not its client.
    expect "a remount" nsenter --mount --target "${of[view]}" mount -i -o remount,rw "$STATE/data"
    expect_no_change "${of[view]}"
    expect "the same content" reads "${of[owner]}" "reader $*"
    stop_containers
    unpublish "$@"
}

# The pod "mixed" has the owner's claim, and a volumeMount with readOnly.
repair() {
    local pod round
    local -A of
    for pod in view owner mixed; do
        publish "$pod"
        start_container "$pod" "$([ $pod = mixed ] && echo ro || echo rw)"
        of[$pod]=$container
    done
    for round in 1 2; do
        inside "${of[owner]}" "echo $round >model; sync model"
        kill -STOP "$launcher"
        end KILL "$keeper" "$launcher"
        wait_for 30 "the end of the mounts" eval "! stat -f $RUNTIME/goosefs-fuse && ! stat -f $RUNTIME/goosefs-fuse.second"
        start_keeper
        start_launcher
        for pod in view owner mixed; do
            wait_for 60 "the repair of $pod" reads "${of[$pod]}" $round
        done
        expect_no_change "${of[mixed]}"
        start_container view rw
        expect_no_change "$container"
        end KILL "$container"
    done
    expect "the owner writes after a repair" inside "${of[owner]}" "echo last >model"
    publish mixed
    stop_containers
    unpublish view owner mixed
}

mkdir -p "$ORIGIN" "$STATE"/{up,data,csi,kubelet/pods,kubelet/plugins} "$RUNTIME/conf"
echo weights >"$ORIGIN/model"
mount --bind "$STATE/kubelet" "$STATE/kubelet"
mount --make-shared "$STATE/kubelet"
expect "a writable dataset" goosefs up --detach --writable --workers 1 "file://$ORIGIN" "$STATE/up"
sed '/^goosefs.fuse.mount.point=/d' "$STATE"/node/up/run/up-fuse-*.properties >"$RUNTIME/conf/goosefs-site.properties"
chmod -R a+rX "$ROOT"

for mode in process pod; do
    start_node $mode
    share_node owner view reader
    share_node view reader owner
    [ $mode = process ] || repair
    stop_node
done
