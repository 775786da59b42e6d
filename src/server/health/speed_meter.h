/* Measures a shard's thread and the node's disk for links/speed.h. */
#ifndef GRAMME_SERVER_HEALTH_SPEED_METER_H
#define GRAMME_SERVER_HEALTH_SPEED_METER_H

struct loop;

/* Call it before the loop runs. */
void speed_meter_attach(struct loop *loop);

#endif
