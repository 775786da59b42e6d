/* The certificate by which this node speaks TLS, as its files have it: renewed files are taken without a restart, and
 * files that peers or clients would refuse (tls/acceptance.h) leave the node with what it has. At startup there is
 * nothing to fall back on, so the node logs an error and uses such a certificate: its clock may be what is wrong, and
 * the files can be replaced while it runs. From any thread. */
#ifndef GRAMME_SERVER_SECURITY_CERTIFICATES_H
#define GRAMME_SERVER_SECURITY_CERTIFICATES_H

#include "base/figure.h"
#include "server/config/config.h"
#include "tls/credentials.h"
#include "wire/health/health_report.h"
#include "tls/tls.h"

struct certificates;

/* False, with a sentence, when the files are no good. *ret_certificates is NULL when none are configured. */
bool certificates_open(const struct config *config, struct certificates **ret_certificates,
                       char ret_problem[TLS_PROBLEM_SIZE]);
void certificates_close(struct certificates *certificates); /* NULL: nothing */

/* For one connection: to be released. */
struct tls_credentials *certificates_now(struct certificates *certificates);
/* Starts a connection with the current certificate. */
struct tls *certificates_new_tls(struct certificates *certificates, enum tls_role role);

/* False, with a sentence, when peers or clients would refuse the certificate in use. */
bool certificates_check(struct certificates *certificates, char ret_problem[TLS_PROBLEM_SIZE]);
/* Reads the files anew. False, with a sentence, when they are no good. */
bool certificates_reload(struct certificates *certificates, char ret_problem[TLS_PROBLEM_SIZE]);
/* Call it often: looks each minute whether the files were replaced. Certificate and key are replaced one after the
 * other, so what does not fit is no trouble before the next look. False when it is one: that was logged. */
bool certificates_look(struct certificates *certificates, int64_t now_ms);
/* Adds the findings about the certificate, its authority and their files. May wait for a disk. */
void certificates_report(struct certificates *certificates, struct health_report *report);

/* For INFO: connections that speak TLS came (+1) or went (-1); one came to nothing. */
void certificates_count(struct certificates *certificates, int change);
void certificates_count_failure(struct certificates *certificates);
void certificates_list(struct certificates *certificates, const struct figure_list *list);

#endif
