# Bytes change on the workers' disks. Readers get the origin's bytes or the other copy's, an edit does not inherit the damage,
# and an idle worker finds what nobody reads.
# shellcheck shell=bash

mkdir "$ORIGIN" "$STATE/mnt"
export GOOSEFS_CONF_DIR=$STATE/node/mnt/goosefs/default/mnt/conf

marked() { # marked NAME MIB: random bytes around the name
    head -c "$2M" /dev/urandom && echo "the mark of $1" && head -c 100k /dev/urandom
}
copies() { # copies NAME: FILE:OFFSET of each mark
    grep -rabo -H "the mark of $1" "$STATE/node" | cut -d : -f 1,2
}
overwrite() { # overwrite FILE:OFFSET TEXT
    printf %s "$2" | dd of="${1%:*}" bs=1 seek="${1#*:}" conv=notrunc status=none
}
damage() { # damage NAME: its first copy
    local copy
    copy=$(copies "$1" | sed -n 1p)
    [ -n "$copy" ] || fail "no worker has $1"
    overwrite "$copy" damaged
}
reads_right() { # reads_right NAME EXPECTED: past the kernel's pages
    dd if="$STATE/mnt/$1" bs=1M iflag=direct status=none | cmp - "$2"
}
doctor_counts() {
    { goosefs fsadmin doctor || true; } | grep "has found damaged bytes in $1 of its files"
}

marked large 9 >"$ORIGIN/large"
marked held 3 >"$ORIGIN/held"
marked small 0 >"$ORIGIN/small"
marked unread 5 >"$ORIGIN/unread"
expect "a read-only data set" goosefs up --detach "file://$ORIGIN" "$STATE/mnt"
expect "a load" goosefs fs load /
expect "a read, which may be the kernel's alone" cmp "$STATE/mnt/large" "$ORIGIN/large"
damage large
damage small
expect "the origin's bytes of the large file" reads_right large "$ORIGIN/large"
expect "the origin's bytes of the small file" reads_right small "$ORIGIN/small"

# The second reader comes when the worker has fetched the file again, and the kernel still has the damaged one.
exec 7<"$STATE/mnt/held"
damage held
expect "the origin's bytes for a new open beside an older one" reads_right held "$ORIGIN/held"
expect "another load" goosefs fs load /held
expect "the origin's bytes once more" reads_right held "$ORIGIN/held"
exec 7<&-

goosefs down
damage unread
expect "the same data set" goosefs up --detach "file://$ORIGIN" "$STATE/mnt"
wait_for 120 "the doctor's report of what the scrubber has found" doctor_counts 1
expect "the bytes of that file" cmp "$STATE/mnt/unread" "$ORIGIN/unread"
expect "an end" goosefs down --volumes

# Without passthrough the client splices from a file that it keeps, and the older descriptor brings the damage into the kernel's pages.
for option in --property=goosefs.fuse.passthrough.enabled=false --writable; do
    expect "a data set with $option" goosefs up --detach "$option" "file://$ORIGIN" "$STATE/mnt"
    expect "a load" goosefs fs load /held
    exec 7<"$STATE/mnt/held"
    damage held
    cat <&7 >"$STATE/older"
    refuse cmp "$STATE/older" "$ORIGIN/held"
    expect "the origin's bytes for a new open beside one that splices" cmp "$STATE/mnt/held" "$ORIGIN/held"
    expect "the same past the kernel's pages" reads_right held "$ORIGIN/held"
    exec 7<&-
    expect "an end" goosefs down --volumes
done

expect "a writable data set" goosefs up --detach --writable --workers 2 \
    --property goosefs.user.file.writetype.default=MUST_CACHE "file://$ORIGIN" "$STATE/mnt"
for name in first second; do
    marked "$name" 3 >"$STATE/$name"
    dd if="$STATE/$name" of="$STATE/mnt/$name" bs=1M conv=fsync status=none
    expect "two copies" test "$(copies "$name" | wc -l)" = 2
done
overwrite "$(copies first | sort | sed -n 1p)" damaged
overwrite "$(copies second | sort | sed -n 2p)" damaged
for name in first second; do
    expect "the intact copy's bytes" reads_right "$name" "$STATE/$name"
    echo appended | tee -a "$STATE/$name" >>"$STATE/mnt/$name"
    expect "write-back of the edit" goosefs fs persist --timeout 2m "/$name"
    expect "the edit at the origin" cmp "$ORIGIN/$name" "$STATE/$name"
done

marked saved 3 >"$STATE/saved"
cp "$STATE/saved" "$STATE/mnt/saved"
expect "write-back" goosefs fs persist --timeout 2m /saved
for copy in $(copies saved); do
    overwrite "$copy" damaged
done
printf edit | dd of="$STATE/saved" conv=notrunc status=none
printf edit | dd of="$STATE/mnt/saved" conv=notrunc,fsync status=none
expect "write-back of an edit whose copies were all damaged" goosefs fs persist --timeout 2m /saved
expect "the origin's former bytes, with the edit" cmp "$ORIGIN/saved" "$STATE/saved"
expect "an end" goosefs down --volumes
