# A store for the repository on this host, outside of every zone. STORE is s3 for SeaweedFS, or sftp for OpenSSH.
# shellcheck shell=bash disable=SC2154 # the other files set the variables

store=${STORE:-sftp}
store_port=9322

# start_store [OPTION…]: serves the folder `store` at the zone's address of this host. The options are those of sftp-server.
start_store() {
    local address=198.18.$number.1
    stop_store
    mkdir -p "$work/store"
    "start_${store}_store" "$address" "$@" &
    echo $! >"$work/store.pid"
    disown
    within 60 bash -c "exec 3<>/dev/tcp/$address/$store_port" 2>/dev/null
}

start_sftp_store() {
    local key
    cd "$work" || exit
    for key in store-login store-host; do [ -e "$key" ] || ssh-keygen -q -t ed25519 -N '' -f "$key"; done
    mkdir -p /run/sshd
    exec setsid /usr/sbin/sshd -D -f /dev/null -E "$work/store.log" -h "$work/store-host" -o "ListenAddress=$1:$store_port" -o PidFile=none \
        -o "AuthorizedKeysFile=$work/store-login.pub" -o StrictModes=no -o AuthenticationMethods=publickey -o DisableForwarding=yes \
        -o "Subsystem=sftp internal-sftp" -o "ForceCommand=internal-sftp ${*:2}"
}

start_s3_store() {
    cd "$work" || exit
    [ -e store-login ] || printf '[default]\naws_access_key_id = cluster\naws_secret_access_key = %s\n' "$(openssl rand -hex 20)" >store-login
    [ -e store.json ] || jq -n --arg secret "$(sed -n 's/^aws_secret_access_key = //p' store-login)" \
        '{identities: [{name: "cluster", credentials: [{accessKey: "cluster", secretKey: $secret}], actions: ["Admin"]}]}' >store.json
    exec setsid weed server -dir store -ip 127.0.0.1 -master.port 9323 -volume.port 9324 -filer.port 9325 -volume.max 100 -master.volumeSizeLimitMB 1024 \
        -s3 -s3.ip.bind "$1" -s3.port "$store_port" -s3.port.iceberg 0 -s3.config store.json >>store.log 2>&1
}

stop_store() {
    local process
    process=$(cat "$work/store.pid" 2>/dev/null) || return 0
    rm "$work/store.pid"
    # sshd's sessions are its children, and have process groups of their own.
    ps -o pid= --ppid "$process" | xargs -r kill -KILL 2>/dev/null || true
    kill -KILL "$process" 2>/dev/null || true
    poll_seconds=0.1 within 20 test ! -e "/proc/$process/fd/0"
}

store_url() {
    case $store in
    s3) echo "s3:http://198.18.$number.1:$store_port/copies" ;;
    sftp) echo "sftp://root@198.18.$number.1:$store_port/$work/store" ;;
    esac
}

# add_repository [LINE…]: adds the section to mesostack.toml.
add_repository() {
    printf '%s\n' '[repository]' "url = \"$(store_url)\"" "login = \"$work/store-login\"" "$@" >>mesostack.toml
    [ "$store" = s3 ] || echo "host_key = \"$(cat "$work/store-host.pub")\"" >>mesostack.toml
}

# plain_restic FOLDER PASSWORD ARGUMENT…: runs restic on a folder of the store, as a user without mesostack would.
plain_restic() {
    local login=() ssh="ssh -F none -i $work/store-login -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null -o LogLevel=ERROR"
    [ "$store" = sftp ] || mapfile -t login < <(sed -nE 's/^(aws_\w+) = /\U\1\E=/p' "$work/store-login")
    env "${login[@]}" RESTIC_PASSWORD="$2" restic --no-cache --no-lock -r "$(store_url)/$1" -o "sftp.command=$ssh -p $store_port root@198.18.$number.1 -s sftp" "${@:3}"
}
