# What the cases about edits and large files share. Sourced, not run; needs script/lib/writable.sh.
# shellcheck shell=bash

# worker_total METRIC: the sum over all workers, since each was started.
worker_total() {
    local file host port
    for file in "$STATE"/node/*/run/*-worker-*.properties; do
        host=$(sed -n 's/^goosefs.worker.web.bind.host=//p' "$file")
        port=$(sed -n 's/^goosefs.worker.web.port=//p' "$file")
        curl -fsS "http://$host:$port/metrics" || echo failed
    done | awk -v name="$1" '$1 == "failed" { exit 1 } $1 == name { sum += $2 } END { printf "%d\n", sum }'
}

# kill_workers: all at once. Returns when their successors answer.
kill_workers() {
    local pids pid
    mapfile -t pids < <(pgrep -f "^([^ ]*/)?goosefs-worker --properties $STATE/")
    kill -KILL "${pids[@]}"
    for pid in "${pids[@]}"; do
        wait_for 30 "the end of worker $pid" [ ! -e "/proc/$pid" ]
    done
    wait_for 60 "workers that were started again" workers_answer
}

workers_answer() {
    worker_total goosefs_worker_written_bytes_total >/dev/null 2>&1
}
