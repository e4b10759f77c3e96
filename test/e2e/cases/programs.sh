# Programs that want more of a file system than reading and writing: git, SQLite with both of its journals, and the
# hub cache of Hugging Face, where it is installed.
# shellcheck shell=bash

mkdir -p "$ORIGIN" "$STATE/mnt"
MNT="$STATE/mnt"
echo listed >"$ORIGIN/listed"
expect "a mount that can be written" goosefs up --detach --writable "file://$ORIGIN" "$MNT"

# ---- cp -u, rsync and make compare dates to the nanosecond -------------------------------------------------

same_date() {
    expect "the date of $1 at $2" test "$(stat -c %.9Y "$1")" = "$(stat -c %.9Y "$2")"
}
same_date "$ORIGIN/listed" "$MNT/listed"
echo original >"$STATE/original"
cp -p "$STATE/original" "$MNT/copy"
same_date "$STATE/original" "$MNT/copy"
echo written >"$MNT/written"
touch -r "$MNT/written" "$STATE/original"
same_date "$STATE/original" "$MNT/written"

# ---- git: locks by exclusive names, renames, packs through mappings --------------------------------

export GIT_CONFIG_GLOBAL=/dev/null GIT_AUTHOR_NAME=a GIT_AUTHOR_EMAIL=a@b GIT_COMMITTER_NAME=a GIT_COMMITTER_EMAIL=a@b
in_repo() {
    git -C "$MNT/repo" "$@" >"$STATE/git.txt" 2>&1 || fail "git $*: $(cat "$STATE/git.txt")"
}
git init -q -b main "$MNT/repo"
for i in 1 2; do
    mkdir "$MNT/repo/d$i"
    echo "$i" | tee "$MNT/repo/d$i/a" >"$MNT/repo/d$i/b"
    in_repo add .
    in_repo commit -m "commit $i"
done
in_repo checkout -b other HEAD~1
echo changed >"$MNT/repo/d1/a"
in_repo commit -am other
in_repo checkout main
in_repo merge other
in_repo gc
in_repo worktree add "$MNT/tree" other
expect "the branch in its worktree" test "$(cat "$MNT/tree/d1/a")" = changed
expect "a clone" git clone -q "$MNT/repo" "$MNT/clone"
expect "the same files in the clone" diff -r -x .git "$MNT/repo" "$MNT/clone"
in_repo fsck --full --strict
in_repo status --porcelain
expect "nothing to commit" test ! -s "$STATE/git.txt"

# ---- SQLite: POSIX locks between processes, and a shared mapping (WAL) --------------------------------

query() {
    sqlite3 -cmd '.timeout 60000' "$MNT/$1.db" "$2"
}
for journal in delete wal; do
    query $journal "pragma journal_mode = $journal; create table t (n)" >/dev/null
    writers=()
    for _ in 1 2; do
        for _ in 1 2 3 4 5; do
            query $journal "begin immediate; insert into t select count(*) from t; commit" || exit 1
        done &
        writers+=($!)
    done
    for pid in "${writers[@]}"; do
        expect "transactions of both writers ($journal)" wait "$pid"
    done
    expect "each of them once, in order ($journal)" \
        test "$(query $journal "select count(*), max(n) from t; pragma integrity_check")" = $'10|9\nok'
done

# ---- Hugging Face: links, locks that are asked for again and again, files that get their name last --------

hub=$(installed "$HUB_PYTHON" e2e-more)
expect "a model from a hub through its cache" \
    env -u HF_HUB_ETAG_TIMEOUT HF_HOME="$MNT/hf" HF_HUB_DISABLE_XET=1 HF_HUB_DISABLE_PROGRESS_BARS=1 "$hub/bin/python" test/e2e/hub.py

goosefs down --volumes >/dev/null
