#include "agent/shell/findings/firewall.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/firewall_report.h"
#include "base/path.h"
#include "base/system/clock.h"
#include "base/system/small_file.h"
#include "base/text.h"

#define READ_EVERY_MS 1000

static struct api_firewall
read_report(const char *run_dir)
{
    static char text[2 * FIREWALL_LINE_MAX + 2];
    char path[CONFIG_PATH_MAX + 32];
    struct stat st;

    (void)PATH_FORMAT(path, "%s" FIREWALL_DIR_SUFFIX "/" FIREWALL_REPORT_NAME, run_dir);
    if (stat(path, &st) != 0 ||
        llabs((int64_t)(clock_wall_ms() / 1000) - st.st_mtime) > FIREWALL_REPORT_STALE_S ||
        small_file_read(text, sizeof text, "%s", path) < 0) {
        return (struct api_firewall){.problem = "the firewall service is not running",
                                     .refused = ""};
    }
    char *refused = text + strcspn(text, "\n");

    if (*refused != '\0') {
        *refused++ = '\0';
    }
    refused[strcspn(refused, "\n")] = '\0';
    text_make_printable(text);
    text_make_printable(refused);
    return (struct api_firewall){.problem = text[0] != '\0' ? text : NULL, .refused = refused};
}

struct api_firewall
firewall_view(const struct config *config)
{
    static struct api_firewall report;
    static int64_t due_ms;

    if (clock_ms() >= due_ms) {
        const char *mark = config->firewall_undecided;

        report = config->has_firewall ? read_report(config->run_dir) : (struct api_firewall){0};
        report.is_undecided = mark[0] != '\0' && access(mark, F_OK) == 0;
        due_ms = clock_ms() + READ_EVERY_MS;
    }
    return report;
}
