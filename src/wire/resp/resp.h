/* Requests of clients: RESP arrays of bulk strings, and inline lines (Redis serialization protocol specification). An
 * incremental parser, sans I/O. What is accepted and what is refused, with which words, is as in Redis 7.0; limits are
 * those of base/limits.h.
 *
 * A command that is well formed and too large is read to its end, and none of it is kept: a client that is still
 * sending could not read why the connection broke. It ends in RESP_REFUSED, and the next command follows as if nothing
 * had been.
 *
 * The caller keeps the bytes. It offers all that was not consumed yet, from the start of a command; arguments point
 * straight into that input. After RESP_MORE it offers the same bytes again with more behind them (they may have moved):
 * the parser remembers how far it came and reads none of them twice. What it holds itself grows with the bytes that
 * arrived, not with lengths that were announced.
 *
 *     while ((status = resp_parse(&parser, input, &consumed, &command)) == RESP_COMMAND || status == RESP_REFUSED) {
 *         ... use command, or tell resp_refusal() ...
 *         input = view_slice(input, consumed, input.size - consumed);
 *     }
 *     ... RESP_MORE: drop `consumed` bytes, keep the rest ... */
#ifndef GRAMME_WIRE_RESP_RESP_H
#define GRAMME_WIRE_RESP_RESP_H

#include "base/buffer.h"
#include "base/limits.h"

enum {
    /* A value over its limit is told so by its command; an argument past this is not kept for one. */
    RESP_BULK_BYTES_KEPT = LIMIT_RESTORED_BYTES,
    RESP_BULK_BYTES_MOST = 512 * 1024 * 1024, /* Redis' own limit: past it the connection ends */
    RESP_ARGUMENTS_MOST = INT32_MAX,          /* the same */
    RESP_STRANGER_ARGUMENTS = 10,
    RESP_STRANGER_BULK_BYTES = 16 * 1024,
    RESP_PROBLEM_BYTES = 64,
};

#define RESP_NO_MEMORY_PROBLEM                                                                                         \
    "the command is too large for this memory-limit; nothing was done. Send less at a time, or raise the limit"

/* Starts as zero. */
struct resp_parser {
    struct buffer places;   /* of the arguments found so far; afterwards the views lent out */
    struct buffer unquoted; /* arguments of an inline line with quotes */
    uint32_t arguments_left;
    uint32_t position; /* from the command's first byte to the first that was not parsed */
    uint32_t scanned;  /* bytes from position on that are known to hold no end of line */
    uint32_t bulk_bytes;
    uint32_t memory_bytes_max; /* the caller's to set: the longest command that the node has memory for; 0: any */
    const char *refusal;       /* the command is too large: what came of it is forgotten, what comes is skipped */
    bool bulk_begun;
    bool is_stranger;    /* the caller's to set: not authenticated, held to RESP_STRANGER_... */
    const char *foreign; /* resp_foreign_protocol() */
    char problem[RESP_PROBLEM_BYTES];
};

struct resp_command {
    struct view *arguments; /* at least one; borrowed, with the array, until the next call or the end of the input */
    size_t count;
};

enum resp_status {
    RESP_COMMAND,
    RESP_MORE,
    RESP_REFUSED, /* a command was too large: send resp_refusal() and go on */
    RESP_ERROR,   /* for good: send resp_problem(), if it has words, and close */
};

void resp_parser_release(struct resp_parser *parser);

/* *ret_consumed: bytes from the front that are done with; after RESP_MORE too (empty requests are skipped without a
 * word). Ask until RESP_MORE, even of an empty input: that is when memory of a large command is given back. */
enum resp_status resp_parse(struct resp_parser *parser, struct view input, size_t *ret_consumed,
                            struct resp_command *ret_command);

/* Of an input that begins with a usual command, of few and short arguments: its second argument, the key of most, if
 * all of it is here; *input goes on behind it. For those who want to know what comes next before its turn. */
bool resp_peek(struct view *input, struct view *ret_key);

/* After RESP_MORE: whether the parser is within the arguments of a command that it has not refused. */
bool resp_may_refuse(const struct resp_parser *parser);
/* Skips that command like one that is too large. `refusal` must outlive it. */
void resp_refuse(struct resp_parser *parser, const char *refusal);

/* After RESP_REFUSED: the words for the client, to go behind "-ERR ". */
struct view resp_refusal(const struct resp_parser *parser);

/* After RESP_ERROR: the same. Empty when the other end speaks HTTP: a web page can make any browser send a request to
 * any port of its own machine, with commands in its body. It is told nothing, and nothing that follows may run. */
struct view resp_problem(const struct resp_parser *parser);

/* After RESP_ERROR: what the other end speaks instead, for the log; NULL: RESP, and badly. */
const char *resp_foreign_protocol(const struct resp_parser *parser);

#endif
