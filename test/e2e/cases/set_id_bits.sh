# A change of content by another user than root clears a file's set-ID bits.
# shellcheck shell=bash

. script/lib/writable.sh

mkdir "$ORIGIN"
start_writable "file://$ORIGIN"

# mode_after UID CALL
mode_after() {
    echo content >"$STATE/first/file"
    chmod 6777 "$STATE/first/file"
    python3 -c 'import os, sys
f = os.open(sys.argv[1], os.O_RDWR)
os.setuid(int(sys.argv[2]))
eval(sys.argv[3])' "$STATE/first/file" "$@"
    stat -c %a "$STATE/second/file"
}

for call in 'os.write(f, b"x")' 'os.ftruncate(f, 1)' 'os.posix_fallocate(f, 0, 5000)'; do
    expect "no set-ID bits after $call" test "$(mode_after 1003 "$call")" = 777
    expect "both bits after root's $call" test "$(mode_after 0 "$call")" = 6777
done
expect "a write after another node's chmod" python3 -c 'import os, sys
f = os.open(sys.argv[1], os.O_WRONLY | os.O_TRUNC)
os.fchmod(f, 0o4777)
os.chmod(sys.argv[2], 0o600)
os.setuid(1003)
os.write(f, b"x")' "$STATE"/{first,second}/file
expect "that chmod to last" test "$(stat -c %a "$STATE/second/file")" = 600
expect "an end" goosefs down --volumes
