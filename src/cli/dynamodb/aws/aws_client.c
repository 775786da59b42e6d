#include "cli/dynamodb/aws/aws_client.h"

#include "base/heap.h"
#include "cli/dynamodb/aws/aws_process.h"
#include "cli/dynamodb/aws/aws_settings.h"
#include "cli/dynamodb/export_files.h"
#include "items/text.h"
#include "server/system/clock.h"

#include <curl/curl.h>
#include <dlfcn.h>

/* A reply has at most 16 MB of items, and JSON's escapes make those at most six times as long. */
enum { REPLY_BYTES_MAX = 128 * 1024 * 1024, POLL_MS = 100, IDLE_CONNECTIONS = 64 };

/* libcurl is loaded on demand. Linking it would add two dozen libraries and 4 MB to every server process. */
// clang-format off
#define CURL_FUNCTIONS(X) \
    X(easy_init) X(easy_setopt) X(easy_getinfo) X(easy_cleanup) X(slist_append) X(slist_free_all) X(multi_init) \
    X(multi_add_handle) X(multi_perform) X(multi_poll) X(multi_info_read) X(multi_remove_handle) X(multi_cleanup) \
    X(multi_setopt) X(global_init) X(easy_header) X(getdate)
// clang-format on
#define DECLARE(name) typeof(curl_##name) *(name);
#define LOAD(name)    is_loaded = is_loaded && load_function(library, "curl_" #name, (void *)&curl.name);

static struct {
    CURL_FUNCTIONS(DECLARE)
} curl;

struct aws_client {
    struct job *job;
    const char *url;
    const char *authority;
    CURLM *connections;
    struct aws_process process;
    bool has_succeeded;
    time_t date_s; /* of the last successful reply that had one, or 0 */
};

struct transfer {
    struct table_request *request;
    const char *url;
    CURL *handle;
    struct curl_slist *headers;
    struct buffer body;
    char error[CURL_ERROR_SIZE];
};

static bool load_function(void *library, const char *name, void *ret_function) {
    void *address = dlsym(library, name);
    memcpy(ret_function, (const void *)&address, sizeof(address));
    return address != NULL;
}

struct aws_client *aws_client_new(struct job *job, const char *url, const char *authority) {
    void *library = dlopen("libcurl.so.4", RTLD_NOW);
    bool is_loaded = library != NULL;
    CURL_FUNCTIONS(LOAD)
    if (!is_loaded || curl.global_init(CURL_GLOBAL_DEFAULT) != CURLE_OK) {
        job_fail(job, "cannot load libcurl.so.4; install libcurl 7.88 or later");
        return NULL;
    }
    struct aws_client *client = heap_take(sizeof(*client));
    *client = (struct aws_client){.job = job, .url = url, .authority = authority, .connections = curl.multi_init()};
    curl.multi_setopt(client->connections, CURLMOPT_MAXCONNECTS, (long)IDLE_CONNECTIONS);
    return client;
}

void aws_client_free(struct aws_client *client) {
    curl.multi_cleanup(client->connections);
    aws_process_release(&client->process);
    heap_give(client);
}

bool aws_client_has_succeeded(const struct aws_client *client) {
    return client->has_succeeded;
}

uint64_t aws_client_past_ms(const struct aws_client *client) {
    /* AWS refuses a request from a machine whose clock is further from its own. */
    enum { CLOCK_ERROR_MS_MAX = 15 * 60 * 1000 };
    return client->date_s > 0 ? (uint64_t)client->date_s * 1000 : unix_time_ms() - CLOCK_ERROR_MS_MAX;
}

void aws_client_note_refusal(struct aws_client *client) {
    aws_process_note_refusal(&client->process);
}

static size_t take_bytes(char *bytes, size_t size, size_t count, void *body) {
    buffer_append(body, bytes, size * count);
    return buffer_size(body) <= REPLY_BYTES_MAX ? size * count : 0;
}

static void begin(struct aws_client *client, const struct aws_settings *settings, struct table_request *request,
                  struct arena *arena) {
    const bool is_of_stream =
        text_is_among(view_of_string(request->operation), "DescribeStream GetShardIterator GetRecords");
    struct curl_slist *headers = curl.slist_append(NULL, "Content-Type: application/x-amz-json-1.0");
    headers = curl.slist_append(headers, arena_printf(arena, "X-Amz-Target: DynamoDB%s_20120810.%s",
                                                      is_of_stream ? "Streams" : "", request->operation));
    if (settings->keys.token[0] != '\0') {
        headers = curl.slist_append(headers, arena_printf(arena, "X-Amz-Security-Token: %s", settings->keys.token));
    }
    CURL *handle = curl.easy_init();
    struct transfer *transfer = ARENA_ARRAY(arena, struct transfer, 1);
    *transfer = (struct transfer){.request = request,
                                  .url = is_of_stream ? settings->streams_url : client->url,
                                  .handle = handle,
                                  .headers = headers};
    curl.easy_setopt(handle, CURLOPT_PRIVATE, transfer);
    curl.easy_setopt(handle, CURLOPT_URL, transfer->url);
    curl.easy_setopt(handle, CURLOPT_PROTOCOLS_STR, "http,https");
    curl.easy_setopt(handle, CURLOPT_HTTPHEADER, headers);
    curl.easy_setopt(handle, CURLOPT_POSTFIELDS, arena_string(arena, request->json));
    curl.easy_setopt(handle, CURLOPT_AWS_SIGV4, arena_printf(arena, "aws:amz:%s:dynamodb", settings->region));
    curl.easy_setopt(handle, CURLOPT_USERNAME, settings->keys.id);
    curl.easy_setopt(handle, CURLOPT_PASSWORD, settings->keys.secret);
    curl.easy_setopt(handle, CURLOPT_WRITEFUNCTION, take_bytes);
    curl.easy_setopt(handle, CURLOPT_WRITEDATA, &transfer->body);
    curl.easy_setopt(handle, CURLOPT_ERRORBUFFER, transfer->error);
    curl.easy_setopt(handle, CURLOPT_CONNECTTIMEOUT_MS, (long)REMOTE_REPLY_MS);
    curl.easy_setopt(handle, CURLOPT_LOW_SPEED_LIMIT, 1L);
    curl.easy_setopt(handle, CURLOPT_LOW_SPEED_TIME, (long)REMOTE_REPLY_MS / 1000);
    if (client->authority != NULL) {
        curl.easy_setopt(handle, CURLOPT_CAINFO, client->authority);
        curl.easy_setopt(handle, CURLOPT_CAPATH, NULL);
    }
    const CURLMcode added = curl.multi_add_handle(client->connections, handle);
    ENSURE(added == CURLM_OK);
}

static void finish(struct aws_client *client, struct transfer *transfer, CURLcode result, struct arena *arena) {
    struct table_request *request = transfer->request;
    long status = 0;
    request->body = arena_adopt(arena, &transfer->body);
    if (result == CURLE_OK) {
        curl.easy_getinfo(transfer->handle, CURLINFO_RESPONSE_CODE, &status);
        client->has_succeeded |= status == 200;
        struct curl_header *date = NULL;
        if (status == 200 && curl.easy_header(transfer->handle, "Date", 0, CURLH_HEADER, -1, &date) == CURLHE_OK) {
            client->date_s = curl.getdate(date->value, NULL);
        }
    } else if (client->has_succeeded) {
        request->body = view_of_string(transfer->error);
    } else {
        job_fail(client->job, "cannot reach %s: %s", transfer->url, transfer->error);
        client->job->exit_code = EXIT_CODE_UNREACHABLE;
    }
    request->status = status;
    curl.multi_remove_handle(client->connections, transfer->handle);
    curl.easy_cleanup(transfer->handle);
    curl.slist_free_all(transfer->headers);
}

static const char *read_settings(struct aws_client *client, struct arena *arena, struct aws_settings *ret_settings) {
    const char *problem = aws_settings_read(client->url, arena, ret_settings);
    return problem != NULL || ret_settings->process.size == 0
               ? problem
               : aws_process_keys(&client->process, ret_settings->process, client->job, &ret_settings->keys);
}

/* The settings are read each time, because a long import outlasts the temporary credentials in a profile file. While
 * another program rewrites that file, it may have none. */
void aws_client_send(struct aws_client *client, struct table_request **requests, size_t count, struct arena *arena) {
    struct aws_settings settings;
    struct retry retry = {0};
    for (const char *problem; (problem = read_settings(client, arena, &settings)) != NULL;) {
        if (!client->has_succeeded || !job_retry(client->job, &retry, problem)) {
            job_fail(client->job, "%s", problem);
            return;
        }
    }
    for (size_t i = 0; i < count; i++) {
        begin(client, &settings, requests[i], arena);
    }
    int left = 0;
    while (curl.multi_perform(client->connections, &left) == CURLM_OK && left > 0) {
        curl.multi_poll(client->connections, NULL, 0, POLL_MS, NULL);
        job_tick(client->job);
    }
    for (const CURLMsg *done; (done = curl.multi_info_read(client->connections, &left)) != NULL; count--) {
        void *transfer = NULL;
        curl.easy_getinfo(done->easy_handle, CURLINFO_PRIVATE, &transfer);
        finish(client, transfer, done->data.result, arena);
    }
    if (count > 0) {
        job_fail(client->job, "libcurl could not finish a request to %s", client->url);
    }
}
