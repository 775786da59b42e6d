# shellcheck shell=bash
# Sourced by the shell that runs a page's examples. That shell leads a session of its own, and these functions keep the
# examples from signalling any process outside it.

# kill [-SIGNAL] PID: also waits until the signal has taken effect, so that the next command cannot overtake it.
kill() {
    local signal=TERM
    if [[ $1 =~ ^-(SIG)?([0-9]+|[A-Z]{3,}[12]?)$ ]]; then
        signal=${BASH_REMATCH[2]}
        shift
    fi
    if [[ $# != 1 ]] || ! pgrep --session $$ | grep -qxF -- "$1"; then
        echo "kill: '$*' is not the id of one process of this session"
        return 1
    fi
    builtin kill "-$signal" "$1" || return
    case $signal in
        9 | 15 | KILL | TERM) while threads_of "$1" | grep -qv Z; do sleep 0.02; done ;;
        STOP) while threads_of "$1" | grep -qv T; do sleep 0.02; done ;;
    esac
}

threads_of() {
    ps -L -o state= -p "$1"
}

# On a reader's machine, a name or a pattern can match other processes.
pkill() {
    echo "examples may not signal processes by name; use kill with the process_id from INFO"
    return 1
}

killall() {
    pkill
}

stop_session() {
    local pid
    for pid in $(pgrep --session $$); do
        [[ $pid == "$$" ]] || builtin kill -KILL "$pid" 2>/dev/null
    done
}

trap stop_session EXIT
