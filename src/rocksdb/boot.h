/* Whether the machine has started anew since a store was open last. If not, its kernel has all that it was given,
 * synced or not, however the process ended. */
#ifndef GRAMME_ROCKSDB_BOOT_H
#define GRAMME_ROCKSDB_BOOT_H

/* False where nothing was noted, or where the kernel doesn't tell. */
bool boot_is_another(const char *folder);
/* Durably: the store is open now. */
void boot_note(const char *folder);

#endif
