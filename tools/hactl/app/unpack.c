#include "tools/hactl/app/unpack.h"

#include <fcntl.h>
#include <signal.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/envfile.h"
#include "base/memory.h"
#include "base/system/program.h"
#include "base/system/small_file.h"
#include "base/text.h"

#define NOBODY 65534
#define MAGIC_MAX 7
#define TAR_MAGIC_AT 257
#define TOO_NEW "unsupported version" /* pg_restore's words */
#define BY_HAND ", and give the result to this command, as a file or with - through a pipe"

static const struct form {
    const char *magic;
    const char *argv[6];
    const char *refusal;
} FORMS[] = {
    /* clang-format off */
    {"\x1f\x8b", {"gzip", "-d"}, NULL},
    {"PK\x03\x04", {"gzip", "-d"}, NULL}, /* it fails if the ZIP file has a second file */
    {"PGDMP", {"pg_restore", "--file=-", "--create", "--format=custom"}, NULL},
    {"toc.dat", {"pg_restore", "--file=-", "--create", "--format=tar"}, NULL},
    {"--\r-", {NULL}, "has lines that end with only a carriage return (CR)."
                      " Use the unmodified output of pg_dump"},
    {"BZh", {NULL}, "is compressed; unpack it with bzip2 -d" BY_HAND},
    {"\3757zXZ", {NULL}, "is compressed; unpack it with xz -d" BY_HAND},
    {"\x28\xb5\x2f\xfd", {NULL}, "is compressed; unpack it with zstd -d" BY_HAND},
    {"\x04\x22\x4d\x18", {NULL}, "is compressed; unpack it with lz4 -d" BY_HAND},
    /* clang-format on */
};

/* Of Windows, or of docker exec -t. After a line without one, a CR belongs to the text. */
static const struct form CRLF = {
    "", {"sed", "-e", "/\r$/!{:rest;n;b rest", "-e", "};s/\r$//"}, NULL};

/* Its standard error lists the files. macOS adds one that begins with "._" to each. */
static const struct form TAR = {"", {"tar", "--exclude=._*", "-xvO"}, NULL};

/* At least the longest magic, and the first line unless that is very long. */
struct head {
    char bytes[512];
    size_t len;
};

/* NULL for plain SQL, or for nothing that is known. A byte order mark is left out of `head`. */
static const struct form *
read_form(int fd, struct head *head)
{
    *head = (struct head){0};
    while (head->len < sizeof head->bytes - 1 &&
           (head->len < MAGIC_MAX || strchr(head->bytes, '\n') == NULL) &&
           read(fd, head->bytes + head->len, 1) == 1) {
        if (++head->len == envfile_mark(head->bytes)) {
            *head = (struct head){0};
        }
    }
    for (size_t i = 0; i < HA_COUNT_OF(FORMS); i++) {
        if (text_begins(head->bytes, FORMS[i].magic)) {
            return &FORMS[i];
        }
    }
    if (memcmp(head->bytes + TAR_MAGIC_AT, "ustar", 5) == 0 && strlen(head->bytes) < TAR_MAGIC_AT) {
        return &TAR;
    }
    const char *end = strchr(head->bytes, '\n');

    return end != NULL && end > head->bytes && end[-1] == '\r' ? &CRLF : NULL;
}

/* Returns its output, which follows `head`: that gives a pipe back what was read of it. */
static int
start(struct unpack *u, int take_fd, const char *const *argv, const struct head *head, int errors)
{
    static char *const NO_VARIABLES[] = {NULL};
    int ends[2];

    REQUIRE(pipe2(ends, O_CLOEXEC) == 0 && small_file_write(ends[1], head->bytes, head->len),
            "there are descriptors");
    u->pids[u->n] = program_start(&(struct program){.argv = argv,
                                                    .env = NO_VARIABLES,
                                                    .input = take_fd,
                                                    .out = ends[1],
                                                    .errors = errors,
                                                    .uid = NOBODY,
                                                    .gid = NOBODY,
                                                    .death_signal = SIGKILL});
    REQUIRE(u->pids[u->n] > 0, "there are processes");
    u->n++;
    (void)close(take_fd);
    (void)close(ends[1]);
    return ends[0];
}

void
unpack_begin(struct unpack *u, int take_fd, const char *pg_restore, struct err *err)
{
    const struct form *form;
    struct head head;
    struct err why;
    int fd = take_fd;

    *u = (struct unpack){.complaints = memfd_create("complaints", MFD_CLOEXEC),
                         .listing = memfd_create("listing", MFD_CLOEXEC)};
    while ((form = read_form(fd, &head)) != NULL && form->refusal == NULL &&
           u->n < UNPACK_PROCESSES_MAX) {
        struct form command = *form;

        command.argv[0] = strcmp(form->argv[0], "pg_restore") == 0 ? pg_restore : form->argv[0];
        fd = start(u, fd, (const char *const[]){"cat", NULL}, &head, u->complaints);
        fd = start(
            u, fd, command.argv, &(struct head){0}, form == &TAR ? u->listing : u->complaints);
    }
    if (head.len == 0 || (form != NULL && form->refusal != NULL)) {
        (void)err_set(err,
                      HA_EINVAL,
                      "the dump %s",
                      form != NULL
                          ? form->refusal
                          : "is empty. If you pass it through docker exec, add the option -i");
    } else if (form == NULL && envfile_check(head.bytes, head.len, &why) != HA_OK) {
        (void)err_set(err,
                      HA_EINVAL,
                      "the dump, %s. If PowerShell's > operator wrote it, characters may be "
                      "damaged, so create it again with pg_dump --file",
                      why.text);
    }
    u->sql = MUST(fdopen(fd, "r"));
    if (head.len == 0) {
        (void)getc(u->sql); /* so that unpack_end() sees the end */
    }
    while (head.len > 0) {
        (void)ungetc((unsigned char)head.bytes[--head.len], u->sql); /* glibc takes any number */
    }
}

/* tar has joined all files into one. */
static void
refuse_several_files(const struct unpack *u, struct err *err)
{
    char listing[4096] = "";
    char *files[2];
    size_t n = 0;

    if (pread(u->listing, listing, sizeof listing - 1, 0) <= 0) {
        return;
    }
    for (char *rest = listing, *line; n < 2 && (line = strsep(&rest, "\n")) != NULL;) {
        if (*line != '\0' && line[strlen(line) - 1] != '/' && !text_begins(line, "tar: ")) {
            text_make_printable(line);
            files[n++] = line;
        }
    }
    if (n == 2) {
        (void)err_set(err,
                      HA_EINVAL,
                      "the archive has more than one file, such as %.80s and %.80s. Unpack it, and "
                      "load the dump. To convert a directory-format dump, use pg_restore --file",
                      files[0],
                      files[1]);
    }
}

/* pg_restore leaves the end of a tar file unread, so a broken pipe is no failure. */
void
unpack_end(struct unpack *u, struct err *err)
{
    const bool is_read = feof(u->sql) != 0;
    bool has_failed = false;
    char said[160] = "";

    (void)fclose(u->sql);
    while (u->n > 0) {
        const pid_t pid = u->pids[--u->n];
        int status = 0;

        if (!is_read || has_failed) {
            (void)kill(pid, SIGKILL);
        }
        has_failed |= waitpid(pid, &status, 0) != pid ||
                      (status != 0 && !(WIFSIGNALED(status) && WTERMSIG(status) == SIGPIPE));
    }
    if (is_read && has_failed && pread(u->complaints, said, sizeof said - 1, 0) >= 0) {
        char *line = said + strspn(said, "\n");

        line[strcspn(line, "\n")] = '\0';
        text_make_printable(line);
        (void)err_set(
            err,
            HA_EINVAL,
            "the dump is %s (%s)",
            strstr(line, TOO_NEW) != NULL
                ? "from a newer version of pg_dump. Create it again with pg_dump --format=plain"
                : "truncated or damaged, which can happen if it was created with docker exec -t",
            line);
    }
    refuse_several_files(u, err);
    (void)close(u->listing);
    (void)close(u->complaints);
}
