/*
 * The handover of a partition (src/core/handover/claims.h), for one key.
 *
 * Any node may claim the partition at any time, so the model covers every reason for a change of coordinator, and nodes
 * that disagree about who should have it. Each direction of a link holds one report, which a newer one may replace or
 * get lost behind. A report may arrive twice. With -DRESTART node 0 restarts cleanly once, and with -DPAUSE the others
 * go ahead without it once.
 *
 * Invariant: at most one node has a write or an unbroken lock of the key.
 */

#ifndef N
#define N 2
#endif
#ifndef CLAIMS
#define CLAIMS 4
#endif

mtype = { NONE, ASKING, SERVING };

typedef report { mtype state; byte ticket; bit busy; byte number; byte seen };

mtype state[N] = NONE;
byte ticket[N];
bit busy[N];
byte number[N] = 1;     /* grows with each claim */
byte asked[N];          /* the number of the present claim */
report wire[N * N];
report known[N * N];    /* AT(i, j): what i knows of j */
bit down[N];            /* the link between node 0 and this node */
bit paused, happened;
byte claims;

#define AT(i, j) ((i) * N + (j))
#define A ((i + 1) % N)
#define B ((i + N - 1) % N)
#define LINKED(j) (!(i == 0 && down[j]) && !(j == 0 && down[i]))
#define MAX(a, b) ((a) > (b) -> (a) : (b))
#define RUNS (i != 0 || !paused)
#define CLEAR(r) r.state = 0; r.ticket = 0; r.busy = 0; r.number = 0; r.seen = 0

#ifdef MUTANT_TAKES_OLD_ANSWER
#define HAS_YIELDED(j) (known[AT(i, j)].state == NONE)
#else
#define HAS_YIELDED(j) (known[AT(i, j)].seen >= asked[i] && known[AT(i, j)].state == NONE)
#endif

/* The others do not wait for an unreachable node, but a node that returns waits for its links. */
#ifdef MUTANT_SERVES_UNLINKED
#define AGREES(j) (!LINKED(j) || HAS_YIELDED(j))
#else
#define AGREES(j) ((i != 0 && !LINKED(j)) || HAS_YIELDED(j))
#endif

#ifdef MUTANT_IGNORES_BUSY_KEY
#define IS_FREE true
#else
#define IS_FREE (!known[AT(i, A)].busy && !known[AT(i, B)].busy)
#endif

inline send(j) {
    wire[AT(i, j)].state = state[i];
    wire[AT(i, j)].ticket = ticket[i];
    wire[AT(i, j)].busy = busy[i] && state[i] != SERVING;
    wire[AT(i, j)].number = number[i];
    wire[AT(i, j)].seen = known[AT(i, j)].number
}

inline receive(j) {
    known[AT(i, j)].state = wire[AT(j, i)].state;
    known[AT(i, j)].ticket = wire[AT(j, i)].ticket;
    known[AT(i, j)].busy = wire[AT(j, i)].busy;
    known[AT(i, j)].number = wire[AT(j, i)].number;
    known[AT(i, j)].seen = wire[AT(j, i)].seen;
    if
    :: state[i] != NONE && wire[AT(j, i)].state != NONE && wire[AT(j, i)].ticket * N + j > ticket[i] * N + i ->
        state[i] = NONE; asked[i] = 0
    :: else
    fi
}

inline disconnect(j) {
    down[j] = 1;
    CLEAR(wire[AT(0, j)]); CLEAR(wire[AT(j, 0)]); CLEAR(known[AT(0, j)]); CLEAR(known[AT(j, 0)])
}

inline ask() {
    state[i] = ASKING; number[i]++; asked[i] = number[i]
}

/* With three nodes, delayed reports make too many states, so a report arrives as it is sent. */
#if N == 2
#define PEER(j) \
    :: d_step { RUNS && LINKED(j) -> send(j) } \
    :: d_step { RUNS && wire[AT(j, i)].number > 0 -> receive(j) }
#else
#define PEER(j) \
    :: d_step { RUNS && LINKED(j) -> send(j); from = i; i = j; receive(from); CLEAR(wire[AT(from, i)]); i = from; from = 0 }
#endif

active [N] proctype node() {
    byte i = _pid, from;
end:
    do
    PEER(A)
    PEER(B)
    :: d_step {
        RUNS && state[i] == NONE && claims < CLAIMS ->
        claims++;
        ticket[i] = MAX(ticket[i], MAX(known[AT(i, A)].ticket, known[AT(i, B)].ticket)) + 1;
        ask()
    }
    :: d_step { RUNS && state[i] == ASKING && AGREES(A) && AGREES(B) -> state[i] = SERVING }
    :: d_step { RUNS && state[i] == SERVING && IS_FREE -> assert(!busy[A] && !busy[B]); busy[i] = 1 }
    :: d_step { RUNS && busy[i] -> busy[i] = 0 }
    :: d_step { down[i] && !paused -> down[i] = 0 }
#ifdef RESTART
    :: d_step {
        i == 0 && !happened && !busy[0] ->
        happened = 1; disconnect(A); disconnect(B); state[0] = NONE; ticket[0] = 0; number[0] = 1; asked[0] = 0
    }
#endif
#ifdef PAUSE
    :: d_step { i == 0 && !happened -> happened = 1; paused = 1; disconnect(A); disconnect(B); busy[0] = 0 }
    :: d_step {
        i == 0 && paused ->
        paused = 0;
#ifndef MUTANT_RESUMES_SERVING
        if :: state[0] != NONE -> ask() :: else fi
#endif
    }
#endif
    od
}
