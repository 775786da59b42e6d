#include "cli/certificates/cert_show.h"

#include <arpa/inet.h>
#include <errno.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <string.h>

/* Whoever made the certificate chose the bytes: none of them may drive a terminal. */
static void print_text(const unsigned char *text, int size) {
    for (int i = 0; i < size; i++) {
        putchar(text[i] >= ' ' && text[i] < 0x7f ? text[i] : '?');
    }
}

static void print_common_name(const X509_NAME *name) {
    int at = X509_NAME_get_index_by_NID(name, NID_commonName, -1);
    if (at < 0) {
        printf("(no name)");
        return;
    }
    const ASN1_STRING *text = X509_NAME_ENTRY_get_data(X509_NAME_get_entry(name, at));
    print_text(ASN1_STRING_get0_data(text), ASN1_STRING_length(text));
}

static void print_address(const ASN1_OCTET_STRING *address) {
    char text[INET6_ADDRSTRLEN];
    int size = ASN1_STRING_length(address);
    int family = size == 4 ? AF_INET : AF_INET6;
    bool is_legal = size == 4 || size == 16;
    printf("%s",
           is_legal && inet_ntop(family, ASN1_STRING_get0_data(address), text, sizeof(text)) != NULL ? text : "?");
}

static void print_names(const X509 *x509, bool is_of_uris) {
    GENERAL_NAMES *names = X509_get_ext_d2i(x509, NID_subject_alt_name, NULL, NULL);
    const char *before = is_of_uris ? "  identity     " : "  hosts        ";
    for (int i = 0; i < sk_GENERAL_NAME_num(names); i++) {
        int type;
        const ASN1_STRING *value = GENERAL_NAME_get0_value(sk_GENERAL_NAME_value(names, i), &type);
        if (is_of_uris != (type == GEN_URI) || (type != GEN_URI && type != GEN_DNS && type != GEN_IPADD)) {
            continue;
        }
        printf("%s", before);
        if (type == GEN_IPADD) {
            print_address(value);
        } else {
            print_text(ASN1_STRING_get0_data(value), ASN1_STRING_length(value));
        }
        before = ", ";
    }
    if (before[0] == ',') {
        printf("\n");
    }
    GENERAL_NAMES_free(names);
}

static void print_day(const ASN1_TIME *time) {
    struct tm day;
    if (ASN1_TIME_to_tm(time, &day) == 1) {
        printf("%04d-%02d-%02d", day.tm_year + 1900, day.tm_mon + 1, day.tm_mday);
    }
}

/* True when it is valid now. */
static bool print_times(const X509 *x509) {
    int days = 0;
    int seconds = 0;
    const ASN1_TIME *begin = X509_get0_notBefore(x509);
    const ASN1_TIME *end = X509_get0_notAfter(x509);
    bool has_begun = X509_cmp_current_time(begin) < 0;
    bool has_ended = X509_cmp_current_time(end) <= 0;
    printf("  valid        ");
    print_day(begin);
    printf(" to ");
    print_day(end);
    if (has_ended) {
        printf(": expired\n");
    } else if (!has_begun) {
        printf(": not yet valid\n");
    } else {
        (void)ASN1_TIME_diff(&days, &seconds, NULL, end);
        printf(": %d days left\n", days);
    }
    return has_begun && !has_ended;
}

static bool print_certificate(const char *path, X509 *x509) {
    bool is_authority = X509_check_ca(x509) != 0;
    printf("%s: %s", path, is_authority ? "certificate authority '" : "'");
    print_common_name(X509_get_subject_name(x509));
    printf("'\n");
    print_names(x509, true);
    print_names(x509, false);
    bool is_valid = print_times(x509);
    printf("  signed by    ");
    if (X509_NAME_cmp(X509_get_subject_name(x509), X509_get_issuer_name(x509)) == 0) {
        printf("itself");
    } else {
        print_common_name(X509_get_issuer_name(x509));
    }
    printf("\n");
    return is_valid;
}

int cert_show(const struct command *command, const char *path) {
    FILE *file = fopen(path, "re");
    if (file == NULL) {
        return command_fail(command, "cannot open %s: %s", path, strerror(errno));
    }
    X509 *x509;
    size_t count = 0;
    bool are_valid = true;
    while ((x509 = PEM_read_X509(file, NULL, NULL, NULL)) != NULL) {
        are_valid = print_certificate(path, x509) && are_valid;
        X509_free(x509);
        count++;
    }
    (void)fclose(file);
    ERR_clear_error();
    if (count == 0) {
        command_complain(command, "there is no certificate in %s", path);
    }
    return count > 0 && are_valid ? EXIT_CODE_OK : EXIT_CODE_FAILURE;
}
