#include "store/commands/command_settings.h"

#include "store/document/document.h"
#include "store/state/pins.h"

static void
put_settings(struct codec_writer *w, const struct command *c)
{
    codec_put_u32(w, c->settings.lease_ms);
    codec_put_u64(w, c->settings.max_lag);
    codec_put_u8(w, c->settings.failover);
}

static void
put_document(struct codec_writer *w, const struct command *c)
{
    codec_put_u64(w, c->document.replaces);
    codec_put_u64(w, c->document.wall_ms);
    codec_put_text(w, c->document.who);
    codec_put_text(w, c->document.note);
    codec_put_u32(w, (uint32_t)c->document.len);
    if (c->document.len > 0) {
        codec_put_bytes(w, c->document.bytes, c->document.len);
    }
}

void
command_settings_put(struct codec_writer *w, const struct command *c)
{
    if (c->type == COMMAND_SETTINGS) {
        put_settings(w, c);
    } else if (c->type == COMMAND_DOCUMENT) {
        put_document(w, c);
    } else {
        pins_put(w, &c->pins);
    }
}

static void
get_settings(struct codec_reader *r, struct command *c)
{
    c->settings.lease_ms = codec_get_u32(r);
    c->settings.max_lag = codec_get_u64(r);
    c->settings.failover = codec_get_u8(r);
}

static void
get_document(struct codec_reader *r, struct command *c)
{
    c->document.replaces = codec_get_u64(r);
    c->document.wall_ms = codec_get_u64(r);
    codec_get_text(r, c->document.who, sizeof c->document.who);
    codec_get_text(r, c->document.note, sizeof c->document.note);
    const struct codec_reader bytes = codec_get_span(r, codec_get_u32(r));

    r->failed = r->failed || bytes.left > DOCUMENT_BYTES_MAX;
    c->document.bytes = bytes.left > 0 ? (const char *)bytes.at : NULL;
    c->document.len = bytes.left;
}

void
command_settings_get(struct codec_reader *r, struct command *c)
{
    if (c->type == COMMAND_SETTINGS) {
        get_settings(r, c);
    } else if (c->type == COMMAND_DOCUMENT) {
        get_document(r, c);
    } else {
        pins_get(r, &c->pins);
    }
}
