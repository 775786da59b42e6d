/* The tables that all members agree on (members/tables/cluster_table.h). The numbers are sent between nodes. */
#ifndef GRAMME_WIRE_MEMBERS_TABLE_ID_H
#define GRAMME_WIRE_MEMBERS_TABLE_ID_H

enum table_id { TABLE_USERS, TABLE_SETTINGS, TABLE_FUNCTIONS, TABLE_COUNT };

#endif
