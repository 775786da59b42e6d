/* The messages of GRAMME.SNAPSHOT: any bytes are safe to parse, and every valid request gets a well-formed page. */
#include "store/snapshot_page.h"

static bool is_well_formed(struct view bytes) {
    struct reader page = reader_of(bytes);
    struct page_item item = {0};
    while (page_item_read(&page, &item) && item.kind != PAGE_ITEM_END) {
    }
    return item.kind == PAGE_ITEM_END && reader_finished(&page);
}

static void write_page(const struct snapshot_request *request, struct buffer *page) {
    struct page_writer writer = {.page = page};
    page_writer_begin(&writer, request->ranges);
    for (uint8_t byte = 0; byte < UINT8_MAX; byte++) {
        struct view key = view_of(&byte, 1);
        if (view_compare(key, request->from) >= 0 && !page_writer_add(&writer, key, VIEW("value"))) {
            return;
        }
    }
    page_writer_end(&writer);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    struct compressor compressor = {0};
    struct snapshot_request request;
    struct buffer page = {0};
    struct buffer reply = {0};
    bool has_more;
    (void)is_well_formed(view_of(data, size));
    (void)snapshot_piece_decode(view_of(data, size), &compressor, &page, &has_more);
    if (snapshot_request_decode(view_of(data, size), &request) && request.verb == SNAPSHOT_READ) {
        write_page(&request, &page);
        snapshot_piece_encode(&reply, &page, &compressor);
        bool is_decoded = snapshot_piece_decode(buffer_view(&reply), &compressor, &page, &has_more);
        ENSURE(is_decoded && (has_more || is_well_formed(buffer_view(&page))));
    }
    buffer_release(&page);
    buffer_release(&reply);
    compressor_release(&compressor);
    return 0;
}
