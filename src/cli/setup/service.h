/* The node that a package brings along as a service: one on each machine, at places that the unit, the commands that
 * ask a node and `gramme init --service` agree about. */
#ifndef GRAMME_CLI_SETUP_SERVICE_H
#define GRAMME_CLI_SETUP_SERVICE_H

#define SERVICE_USER   "gramme"
#define SERVICE_FOLDER "/etc/gramme" /* gramme.conf, and what it names */
#define SERVICE_CONFIG SERVICE_FOLDER "/gramme.conf"
#define SERVICE_DATA   "/var/lib/gramme"
#define SERVICE_SOCKET "/run/gramme/clients.sock"

/* The installed package has made the user that the service runs as. */
bool service_is_installed(void);

/* Who may see what: the service reads its folder and changes nothing there; the data is its own. `root` stands before
 * the two folders, and may be empty. False with errno. */
bool service_take_folders(const char *root);

#endif
