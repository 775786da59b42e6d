/* What a node tells the service manager that started it, such as systemd with Type=notify: a datagram to the socket
 * that the environment names in NOTIFY_SOCKET. Without that name, or when nobody listens there, nothing happens.
 *
 *      READY=1       the sockets are bound: whoever started the node need not wait any longer. That is said before a
 * long log is replayed or an operator lets the node into a cluster, or `systemctl start` would hang STATUS=...    what
 * `systemctl status` shows STOPPING=1 */
#ifndef GRAMME_SERVER_SYSTEM_SERVICE_MANAGER_H
#define GRAMME_SERVER_SYSTEM_SERVICE_MANAGER_H

/* Lines of NAME=VALUE, cut when they are too many. Never waits. */
__attribute__((format(printf, 1, 2))) void service_manager_tell(const char *format, ...);

#endif
