# Random changes to names, hard and symbolic links, modes, owners and times, with write-back in between and the leader killed.
# A new data set then gets the same tree from the bucket alone. GFS_TREE_SEED repeats a run's changes.
# shellcheck shell=bash

. test/e2e/mock_bucket.sh
seed=${GFS_TREE_SEED:-$RANDOM}
echo "GFS_TREE_SEED=$seed"

listing() { # listing DIR FIELDS
    (cd "$1" && find . -printf "%p %y %m %U %G %l $2\n" -type f -exec md5sum {} + | sort)
}

start_on_mock --property goosefs.user.file.persistence.initial.wait.time=20ms
mkdir "$STATE/plain" "$MNT/tree"
for round in 1 2; do
    expect "the same results on the mount" \
        python3 -B test/e2e/random_tree.py "$seed$round" "${GFS_TREE_CHANGES:-300}" "$STATE/plain" "$MNT/tree"
    [ $round = 2 ] || kill -9 "$(goosefs ps | awk -v name="$(goosefs fs leader)" 'index(name, $1) == 1 { print $3 }')"
done
expect "the same tree on the mount" diff <(listing "$STATE/plain" "") <(listing "$MNT/tree" "")
listing "$MNT/tree" %T@ >"$STATE/before"

expect "everything to reach the bucket" timeout 120 goosefs down --volumes
rmdir "$MNT"
start_on_mock
expect "the same tree, with its times" diff "$STATE/before" <(listing "$MNT/tree" %T@)
goosefs down --volumes
