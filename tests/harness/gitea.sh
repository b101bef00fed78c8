#!/usr/bin/env bash
# Runs a new Gitea on 127.0.0.1: gitea.sh EMPTY-FOLDER PORT. It writes a token of its administrator `owner` to the file
# `token`. The other user is `guest`. Each has the password NAME-password.
set -euo pipefail
dir=$1
port=$2
# Gitea refuses to run as root, and another user may not reach the folder of the tools.
cp "$(command -v gitea)" "$dir/gitea"
cat >"$dir/app.ini" <<END
WORK_PATH = $dir
[server]
HTTP_ADDR = 127.0.0.1
HTTP_PORT = $port
ROOT_URL = http://127.0.0.1:$port/
DISABLE_SSH = true
OFFLINE_MODE = true
[database]
DB_TYPE = sqlite3
SQLITE_JOURNAL_MODE = WAL
[git.config]
core.fsync = none
[security]
INSTALL_LOCK = true
[oauth2]
; A key for RS256 takes seconds to create.
JWT_SIGNING_ALGORITHM = ES256
[api]
; Small repositories then have several pages too.
DEFAULT_GIT_TREES_PER_PAGE = 20
[cron.update_checker]
ENABLED = false
END
as_user=()
if [ "$(id -u)" = 0 ]; then
    chown -R nobody "$dir"
    as_user=(setpriv --reuid=nobody --regid=nogroup --clear-groups)
fi
cd "$dir"
gitea=("${as_user[@]}" env -i "PATH=$(dirname "$(command -v git)"):/usr/bin:/bin" "HOME=$dir" USER=gitea ./gitea --config app.ini)
gitea+=(--work-path "$dir" --custom-path "$dir")
create() { # NAME FLAG...
    "${gitea[@]}" admin user create --username "$1" --password "$1-password" --email "$1@example.org" \
        --must-change-password=false "${@:2}"
}
"${gitea[@]}" migrate >/dev/null
create owner --admin --access-token | grep -oE '[0-9a-f]{40}' >token
create guest
exec "${gitea[@]}" web
