# The pages of masters and workers answer root and the user who has started the dataset. Others get metrics and health.
# shellcheck shell=bash

status() { # status UID URL
    setpriv --reuid "$1" --regid "$1" --clear-groups curl -s -o /dev/null -w '%{http_code}' "$2"
}
address_of() { awk -v name="$1" '$2 ~ name {print $1; exit}' "$STATE/node/mnt/hosts"; }

mkdir "$ORIGIN"
SUDO_UID=1000 SUDO_GID=1000 expect "a dataset" goosefs up --detach --allow-other "file://$ORIGIN" "$STATE/mnt"
master=http://$(address_of master):26001
worker=http://$(address_of worker):26004

for url in "$master"/{,api/v1/{overview,history,master/info,files}} "$worker/"; do
    expect "$url for root and the owner alone" test "$(status 0 "$url") $(status 1000 "$url") $(status 1001 "$url")" = "200 200 403"
done
expect "the cause for another user" \
    test "$(setpriv --reuid 1001 --regid 1001 --clear-groups curl -s "$master/")" = "only for root and the dataset's owner"
expect "the cause for a stranger's name" grep "without a dot" <(curl -s -H "Host: rebound.example" "$master/")
for url in {"$master","$worker"}/{metrics,healthz}; do
    expect "$url for all" test "$(status 1001 "$url")" = 200
done
expect "an end" goosefs down --volumes
