#include "agent/events/notify/request.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "agent/events/notify/message.h"
#include "base/memory.h"
#include "base/require.h"

#define ZERO_WIDTH_SPACE "\xe2\x80\x8b"
#define MAIL_PATIENCE 3 /* a server may scan a mail before it answers */

/* What one request is made of. */
struct parts {
    const struct receiver *receiver;
    const json_t *news;
    const struct request_context *context;
    const char *title;
    const char *text;
};

static void
put_header(FILE *out, const char *name, const char *value)
{
    char line[3 * RECEIVER_FIELD_MAX];

    (void)snprintf(line, sizeof line, "%s: %s", name, value);
    webhook_put_option(out, "header", line);
}

static void
put_json(FILE *out, json_t *take_body)
{
    char *body = MUST(json_dumps(MUST(take_body), JSON_COMPACT));

    put_header(out, "Content-Type", "application/json");
    webhook_put_option(out, "data-raw", body);
    free(body);
    json_decref(take_body);
}

/* Some chats find mentions even in a block of code. Slack also reads its own markup there. */
static char *
defuse(const char *text, bool has_entities)
{
    char *plain = NULL;
    size_t len = 0;
    FILE *out = MUST(open_memstream(&plain, &len));

    for (const char *at = text; *at != 0; at++) {
        if (*at == '@') {
            (void)fputs("@" ZERO_WIDTH_SPACE, out);
        } else if (has_entities && (*at == '<' || *at == '>' || *at == '&')) {
            (void)fputs(*at == '<' ? "&lt;" : *at == '>' ? "&gt;" : "&amp;", out);
        } else {
            (void)fputc(*at, out);
        }
    }
    REQUIRE(fclose(out) == 0, "there is memory");
    return plain;
}

static void
put_slack(FILE *out, const struct parts *p)
{
    char *text = defuse(p->text, true);

    put_json(out, json_pack("{s:o}", "text", json_sprintf("%s\n```\n%s```", p->title, text)));
    free(text);
}

static void
put_discord(FILE *out, const struct parts *p)
{
    json_t *content = json_sprintf("%s\n```\n%s```", p->title, p->text);

    put_json(out, json_pack("{s:o,s:{s:[]}}", "content", content, "allowed_mentions", "parse"));
}

static json_t *
text_run(const char *text, size_t len, const char *weight)
{
    /* clang-format off */
    return json_pack("{s:s,s:[{s:s,s:s%,s:s}]}", "type", "RichTextBlock",
        "inlines", "type", "TextRun", "text", text, len, "weight", weight);
    /* clang-format on */
}

/* A workflow shows only an Adaptive Card. Unlike a TextBlock, a TextRun is not Markdown. */
static void
put_teams(FILE *out, const struct parts *p)
{
    json_t *blocks = json_pack("[o]", text_run(p->title, strlen(p->title), "Bolder"));

    for (const char *at = p->text; *at != 0; at += strspn(at, "\n")) {
        const size_t len = strcspn(at, "\n");

        (void)json_array_append_new(blocks, text_run(at, len, "Default"));
        at += len;
    }
    /* clang-format off */
    put_json(out, json_pack("{s:s,s:[{s:s,s:{s:s,s:s,s:o}}]}", "type", "message", "attachments",
        "contentType", "application/vnd.microsoft.card.adaptive",
        "content", "type", "AdaptiveCard", "version", "1.2", "body", blocks));
    /* clang-format on */
}

/* Without parse_mode, Telegram reads no markup. */
static void
put_telegram(FILE *out, const struct parts *p)
{
    char *text = defuse(p->text, false);
    json_t *whole = json_sprintf("%s\n\n%s", p->title, text);

    put_json(out, json_pack("{s:s,s:o}", "chat_id", p->receiver->to, "text", whole));
    free(text);
}

static void
put_ntfy(FILE *out, const struct parts *p)
{
    put_header(out, "Content-Type", "text/plain; charset=utf-8");
    put_header(out, "Title", p->title);
    put_header(out, "Priority", message_is_critical(p->news) ? "high" : "default");
    webhook_put_option(out, "data-raw", p->text);
}

/* The standard input has the options, so the text cannot be uploaded from there. It becomes a MIME
 * part, in a quoted word of curl's option --form. */
static void
put_mail(FILE *out, const struct parts *p)
{
    const struct receiver *r = p->receiver;
    const time_t now = (time_t)p->context->now_s;
    char field[2 * RECEIVER_FIELD_MAX];
    char *form = NULL;
    size_t len = 0;
    struct tm tm;

    (void)fputs("ssl-reqd\ndump-header = \"-\"\n", out);
    /* curl would prefer GSSAPI, which needs a ticket and not a password. */
    if (strchr(r->url, '@') != NULL && strchr(r->url, ';') == NULL) {
        webhook_put_option(
            out, "login-options", "AUTH=PLAIN;AUTH=LOGIN;AUTH=CRAM-MD5;AUTH=DIGEST-MD5;AUTH=NTLM");
    }
    webhook_put_option(out, "mail-from", r->from);
    for (const char *at = r->to; *at != 0; at += strspn(at, ",")) {
        at += snprintf(field, sizeof field, "%.*s", (int)strcspn(at, ","), at);
        webhook_put_option(out, "mail-rcpt", field);
    }
    put_header(out, "From", r->from);
    put_header(out, "To", r->to);
    put_header(out, "Subject", p->title);
    (void)strftime(field, sizeof field, "%a, %d %b %Y %H:%M:%S +0000", gmtime_r(&now, &tm));
    put_header(out, "Date", field);
    (void)snprintf(field, sizeof field, "<%s%s>", p->context->id, strchr(r->from, '@'));
    put_header(out, "Message-ID", field);
    put_header(out, "Auto-Submitted", "auto-generated");
    FILE *part = MUST(open_memstream(&form, &len));

    (void)fputs("=\"", part);
    for (const char *at = p->text; *at != 0; at++) {
        (void)fputs(*at == '"' || *at == '\\' ? "\\" : *at == '\n' ? "\r" : "", part);
        (void)fputc(*at, part);
    }
    (void)fputs("\";type=text/plain; charset=utf-8;encoder=quoted-printable", part);
    REQUIRE(fclose(part) == 0, "there is memory");
    webhook_put_option(out, "form", form);
    free(form);
}

static void
put_signed(FILE *out, const struct parts *p)
{
    const char *level = message_is_critical(p->news) ? "error"
                        : message_is_alarm(p->news)  ? "warn"
                                                     : "info";
    /* clang-format off */
    json_t *o = json_pack("{s:s,s:s,s:s,s:s,s:s}", "id", p->context->id, "event", "findings",
        "level", level, "title", p->title, "text", p->text);
    /* clang-format on */
    json_t *news = json_deep_copy(p->news);

    (void)json_object_update_missing(o, news);
    char *body = MUST(json_dumps(o, JSON_COMPACT | JSON_ENSURE_ASCII));

    webhook_put_body(out, p->context->signer, p->context->id, body, p->context->now_s);
    free(body);
    json_decref(news);
    json_decref(o);
}

static void
put_nothing(FILE *out, const struct parts *p)
{
    (void)out;
    (void)p;
}

/* `limit` is in bytes of the plain text, and leaves room for the title and for what is escaped. */
static const struct {
    void (*put)(FILE *out, const struct parts *p);
    size_t limit;
} FORMATS[FORMAT_COUNT] = {
    [FORMAT_JSON] = {put_signed, 16000},
    [FORMAT_SLACK] = {put_slack, 3000},       /* it splits a text beyond 4,000 characters */
    [FORMAT_DISCORD] = {put_discord, 1800},   /* 2,000 characters */
    [FORMAT_TEAMS] = {put_teams, 4000},       /* 28 kB in UTF-16, with the card around it */
    [FORMAT_TELEGRAM] = {put_telegram, 1950}, /* 4,096 characters, even if each is an @ */
    [FORMAT_NTFY] = {put_ntfy, 4000},         /* beyond 4,096 bytes it becomes an attachment */
    [FORMAT_MAIL] = {put_mail, 16000},
    [FORMAT_HEARTBEAT] = {put_nothing, 1000}, /* a GET */
};

char *
request_make(const struct receiver *r, const json_t *news, const struct request_context *c)
{
    char title[MESSAGE_TITLE_MAX];
    char *text = message_text(news, FORMATS[r->format].limit);
    const struct parts parts = {r, news, c, title, text};
    char *request = NULL;
    size_t len = 0;
    FILE *out = MUST(open_memstream(&request, &len));

    message_title(news, title);
    (void)fprintf(out,
                  "silent\ngloboff\nmax-time = %u.%03u\n"
                  "write-out = \"\\n%%{exitcode} %%{response_code}\\n\"\n"
                  "user-agent = \"hawser/" HAWSER_VERSION "\"\n",
                  c->timeout_ms / 1000,
                  c->timeout_ms % 1000);
    webhook_put_option(out, "url", r->url);
    FORMATS[r->format].put(out, &parts);
    REQUIRE(fclose(out) == 0, "there is memory");
    free(text);
    return request;
}

unsigned
request_patience(const struct receiver *r)
{
    return r->format == FORMAT_MAIL ? MAIL_PATIENCE : 1;
}
