#include "cli/dev/dev_nodes.h"

#include "cli/command.h"
#include "cli/remote/reply.h"
#include "server/network/client.h"
#include "server/system/clock.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

enum { PROBE_TIMEOUT_MS = 1000, LOG_TAIL_BYTES = 2000, LOG_TAIL_LINES = 8 };

/* sigwait() gets blocked signals even if they are ignored, as SIGHUP is under nohup. */
static bool is_ignored(int number) {
    struct sigaction action;
    return sigaction(number, NULL, &action) == 0 && action.sa_handler == SIG_IGN;
}

void dev_nodes_init(struct dev_nodes *nodes, const struct dev_cluster *cluster) {
    memset(nodes, 0, sizeof(*nodes));
    nodes->cluster = cluster;
    sigemptyset(&nodes->signals);
    sigaddset(&nodes->signals, SIGINT);
    sigaddset(&nodes->signals, SIGTERM);
    if (!is_ignored(SIGHUP)) {
        sigaddset(&nodes->signals, SIGHUP);
    }
    (void)signal(SIGPIPE, SIG_IGN); /* who reads what it prints may go before the nodes */
    sigaddset(&nodes->signals, SIGCHLD);
    sigprocmask(SIG_BLOCK, &nodes->signals, NULL);
}

/* --- Starting ---------------------------------------------------------------------------------------------------- */

static bool start_node(struct dev_nodes *nodes, uint32_t index) {
    const struct dev_node *node = &nodes->cluster->nodes[index];
    int log = open(node->log_path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    if (log < 0) {
        fprintf(stderr, "gramme dev: cannot open %s: %s\n", node->log_path, strerror(errno));
        return false;
    }
    char port[32];
    (void)snprintf(port, sizeof(port), "GRAMME_DYNAMODB_PORT=%u", node->dynamodb_port);
    const struct process_options options = {
        .kind = PROCESS_SERVICE,
        .program = "/proc/self/exe",
        .arguments = (const char *[]){"gramme", "server", "--config", node->config_path, NULL},
        .variable = node->dynamodb_port != node->configured_dynamodb_port ? port : NULL,
        .log = log};
    const bool has_started = process_start(&nodes->processes[index].child, &options);
    if (!has_started) {
        fprintf(stderr, "gramme dev: cannot start node%u: %s\n", index + 1, strerror(errno));
        nodes->processes[index] = (struct dev_process){0};
    }
    close(log);
    return has_started;
}

bool dev_nodes_start(struct dev_nodes *nodes) {
    fflush(NULL);
    for (uint32_t i = 0; i < nodes->cluster->node_count; i++) {
        if (!start_node(nodes, i)) {
            return false;
        }
    }
    return true;
}

/* --- Watching ---------------------------------------------------------------------------------------------------- */

static void print_log_tail(const char *path) {
    char text[LOG_TAIL_BYTES + 1];
    FILE *file = fopen(path, "re");
    if (file == NULL) {
        return;
    }
    if (fseek(file, -LOG_TAIL_BYTES, SEEK_END) != 0) {
        rewind(file);
    }
    size_t size = fread(text, 1, LOG_TAIL_BYTES, file);
    fclose(file);
    text[size] = '\0';
    size_t from = size;
    for (size_t lines = 0; from > 0; from--) {
        lines += text[from - 1] == '\n';
        if (lines > LOG_TAIL_LINES) {
            break;
        }
    }
    fprintf(stderr, "Last lines of %s:\n%s%s", path, text + from, size > 0 && text[size - 1] != '\n' ? "\n" : "");
}

static void report_death(const struct dev_nodes *nodes, uint32_t index) {
    const char *log = nodes->cluster->nodes[index].log_path;
    const struct process *child = &nodes->processes[index].child;
    int pid = (int)child->pid;
    if (child->signal != 0) {
        fprintf(stderr, "gramme dev: node%u (pid %d) was killed by signal %d (%s); it is not restarted\n", index + 1,
                pid, child->signal, strsignal(child->signal));
    } else {
        fprintf(stderr, "gramme dev: node%u (pid %d) exited with code %d; it is not restarted\n", index + 1, pid,
                child->exit_code);
    }
    print_log_tail(log);
}

/* Takes the nodes that ended; returns how many did not end as asked. */
static uint32_t reap(struct dev_nodes *nodes, bool stopping) {
    uint32_t unexpected = 0;
    for (uint32_t i = 0; i < nodes->cluster->node_count; i++) {
        struct process *child = &nodes->processes[i].child;
        if (child->pid != 0 && !process_poll(child, 0)) {
            /* A node that was told to stop before it could listen for that dies of the signal. */
            bool as_asked = child->exit_code == EXIT_CODE_OK || child->signal == SIGTERM;
            if (!stopping || !as_asked) {
                report_death(nodes, i);
                unexpected++;
            }
            process_finish(child, SIGKILL);
            nodes->processes[i] = (struct dev_process){0};
        }
    }
    return unexpected;
}

static int wait_for_signal(const struct dev_nodes *nodes, int timeout_ms) {
    struct timespec timeout = {.tv_sec = timeout_ms / 1000, .tv_nsec = (long)(timeout_ms % 1000) * 1000000};
    return timeout_ms < 0 ? sigwaitinfo(&nodes->signals, NULL) : sigtimedwait(&nodes->signals, NULL, &timeout);
}

enum dev_event dev_nodes_wait(struct dev_nodes *nodes, int timeout_ms) {
    int64_t deadline_ms = clock_now_ms() + timeout_ms;
    for (;;) {
        int left_ms = timeout_ms < 0 ? -1 : (int)(deadline_ms - clock_now_ms());
        /* Starting a node discards a pending SIGCHLD, so the nodes are checked before the wait. */
        if (reap(nodes, false) > 0 || (timeout_ms >= 0 && left_ms <= 0)) {
            return DEV_EVENT_NONE;
        }
        int number = wait_for_signal(nodes, left_ms);
        if (number == SIGINT || number == SIGTERM || number == SIGHUP) {
            return DEV_EVENT_STOP;
        }
    }
}

uint32_t dev_nodes_running(const struct dev_nodes *nodes) {
    uint32_t running = 0;
    for (uint32_t i = 0; i < nodes->cluster->node_count; i++) {
        running += nodes->processes[i].child.pid != 0;
    }
    return running;
}

/* --- Readiness --------------------------------------------------------------------------------------------------- */

/* A replica that is still catching up cannot vote, so the loss of another node would leave no majority. */
static bool node_is_ready(const struct dev_node *node) {
    static const struct view info[] = {{(const uint8_t *)"INFO", 4}};
    const struct resp_reply *reply;
    struct client client;
    client_init(&client);
    bool is_open = (node->unix_socket[0] != '\0' && client_connect(&client, node->unix_socket, 0, PROBE_TIMEOUT_MS)) ||
                   client_connect(&client, "127.0.0.1", node->client_port, PROBE_TIMEOUT_MS);
    bool ready = is_open && client_ask(&client, info, 1, PROBE_TIMEOUT_MS, &reply) && reply->kind == RESP_REPLY_BULK &&
                 text_contains(reply->text, "\ngramme_ready:1\r") &&
                 text_contains(reply->text, "\ngramme_health_catching_up:0\r");
    client_release(&client);
    return ready;
}

bool dev_nodes_are_ready(struct dev_nodes *nodes) {
    bool all = true;
    for (uint32_t i = 0; i < nodes->cluster->node_count; i++) {
        struct dev_process *process = &nodes->processes[i];
        process->is_ready = process->is_ready || (process->child.pid != 0 && node_is_ready(&nodes->cluster->nodes[i]));
        all = all && process->is_ready;
    }
    return all;
}

/* --- Stopping ---------------------------------------------------------------------------------------------------- */

static void send_to_all(const struct dev_nodes *nodes, int number) {
    for (uint32_t i = 0; i < nodes->cluster->node_count; i++) {
        if (nodes->processes[i].child.pid != 0) {
            kill(nodes->processes[i].child.pid, number);
        }
    }
}

bool dev_nodes_stop(struct dev_nodes *nodes, int timeout_ms) {
    int64_t deadline_ms = clock_now_ms() + timeout_ms;
    bool killed = false;
    send_to_all(nodes, SIGTERM);
    uint32_t unexpected = reap(nodes, true);
    while (dev_nodes_running(nodes) > 0) {
        int64_t left_ms = deadline_ms - clock_now_ms();
        int number = left_ms > 0 || killed ? wait_for_signal(nodes, killed ? 1000 : (int)left_ms) : -1;
        unexpected += reap(nodes, true);
        bool impatient = number == SIGINT || number == SIGTERM;
        if (!killed && dev_nodes_running(nodes) > 0 && (impatient || clock_now_ms() >= deadline_ms)) {
            fprintf(stderr, "gramme dev: %u nodes have not stopped%s: killing them\n", dev_nodes_running(nodes),
                    impatient ? "" : " in time");
            send_to_all(nodes, SIGKILL);
            killed = true;
        }
    }
    return unexpected == 0;
}
