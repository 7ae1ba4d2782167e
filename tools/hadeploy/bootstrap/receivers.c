/*
 * A test message to each receiver, before a cluster exists that could send one.
 */
#include <fcntl.h>
#include <spawn.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "agent/events/notify/request.h"
#include "base/command_name.h"
#include "tools/hadeploy/hadeploy.h"

#define TIMEOUT_MS 10000

static void
read_reply(int output, struct reply *reply)
{
    FILE *from = fdopen(fcntl(output, F_DUPFD_CLOEXEC, 0), "r");
    char line[REPLY_TEXT_MAX];

    REQUIRE(from != NULL && fseek(from, 0, SEEK_SET) == 0, "there is memory");
    while (fgets(line, sizeof line, from) != NULL) {
        line[strcspn(line, "\r\n")] = '\0';
        reply_take_line(reply, line);
    }
    (void)fclose(from);
}

static void
run_curl(const char *curl, const char *config, struct reply *reply)
{
    const char *const argv[] = {"curl", "--disable", "--config", "-", NULL};
    const int input = memfd_create("request", MFD_CLOEXEC);
    const int output = memfd_create("answer", MFD_CLOEXEC);
    posix_spawn_file_actions_t actions;
    pid_t pid;

    REQUIRE(input >= 0 && output >= 0 && posix_spawn_file_actions_init(&actions) == 0 &&
                posix_spawn_file_actions_adddup2(&actions, input, STDIN_FILENO) == 0 &&
                posix_spawn_file_actions_adddup2(&actions, output, STDOUT_FILENO) == 0 &&
                pwrite(input, config, strlen(config), 0) == (ssize_t)strlen(config),
            "there is memory");
    /* posix_spawn() does not change its arguments; their type is historical. */
    if (posix_spawn(&pid, curl, &actions, NULL, (char *const *)(uintptr_t)argv, environ) == 0 &&
        waitpid(pid, NULL, 0) == pid) {
        read_reply(output, reply);
    }
    (void)posix_spawn_file_actions_destroy(&actions);
    (void)close(input);
    (void)close(output);
}

bool
try_receivers(const char *urls)
{
    static struct receivers all;
    static struct webhook signer;
    struct err err = {0};
    bool has_all = true;

    if (receivers_parse(urls, &all, &err) != HA_OK ||
        webhook_init_signer(&signer, "", &err) != HA_OK) {
        (void)fprintf(stderr, "hawser: --notify: %s\n", err.text);
        return false;
    }
    if (all.n == 0) {
        (void)fputs(
            "hawser: --notify: no URL was found, because every line is empty or a comment\n",
            stderr);
        return false;
    }
    for (size_t i = 0; i < all.n; i++) {
        if (all.at[i].mistake[0] != 0) {
            (void)fprintf(stderr, "hawser: --notify: %s\n", all.at[i].mistake);
            return false;
        }
    }
    /* clang-format off */
    const json_t *news = json_pack("{s:b, s:s, s:s, s:s, s:s}", "is_test", true, "test", "init",
        "cluster", env_get("STACK"), "node", named_text("deploy/hawser init"), "now", "Nothing is deployed yet.");
    /* clang-format on */

    for (const struct receiver *r = all.at; r < all.at + all.n; r++) {
        const time_t now_s = time(NULL);
        const struct request_context context = {.signer = &signer,
                                                .id = format("init-%lld", (long long)now_s),
                                                .now_s = (uint64_t)now_s,
                                                .timeout_ms = TIMEOUT_MS * request_patience(r)};
        struct reply reply = {.receiver = r};
        char fault[REPLY_FAULT_MAX];

        run_curl(signer.curl, request_make(r, news, &context), &reply);
        if (reply_is_good(&reply, fault)) {
            (void)printf("hawser: %s accepted a test notification\n", r->name);
        } else {
            (void)fprintf(stderr, "hawser: --notify: %s: %s\n", r->name, fault);
            has_all = false;
        }
    }
    return has_all;
}
