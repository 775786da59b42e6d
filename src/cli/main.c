#include "cli/command.h"
#include "server/server.h"
#include "wire/message.h"

#include <sys/stat.h>

int main(int argc, char **argv) {
    /* Nearly every file holds data or a secret, and RocksDB would create its files readable by everyone. */
    (void)umask(S_IRWXG | S_IRWXO);
#ifdef GRAMME_PROTOCOL_VERSION
    server_speak(GRAMME_PROTOCOL_VERSION);
#endif
    return cli_run(argc, argv);
}
