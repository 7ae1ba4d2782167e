/*
 * input.c - stands between a session and the functions with which it reads from its client.
 *
 * PostgreSQL has a table of methods for a client's output, and none for its input. Its first hook
 * in a statement runs when the snapshot is taken, the names are resolved and the tables are locked.
 * A wait for replay comes too late there, and would hold what replay waits for. But the server
 * calls recv() and SSL_read() through the table that the dynamic linker has filled, and a session
 * can change its own copy of that. Other processes and other libraries are not affected.
 * With GSSAPI encryption, the clear text comes from gss_unwrap() in the same way.
 */
#include "fence/ha_fence/standby/input.h"

#include "postgres.h"

#include <dlfcn.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "libpq/libpq.h"
#include "miscadmin.h"
#include "postmaster/postmaster.h"

#include "fence/ha_fence/process/imports.h"

static void **plain_slot = NULL;
static void **tls_slot = NULL;
static void **gss_slot = NULL;

static int (*core_ssl_read)(void *ssl, void *bytes, int len) = NULL;
static fence_input_fn tell = NULL;
static bool is_encrypted = false;
static uint64_t n_received = 0;

static ssize_t
watch_recv(int fd, void *bytes, size_t len, int flags)
{
    const ssize_t n = recv(fd, bytes, len, flags);

    if (n > 0 && fd == MyProcPort->sock) {
        n_received += (uint64_t)n;
        if (!is_encrypted && pq_is_reading_msg()) {
            tell(bytes, (size_t)n);
        }
    }
    return n;
}

static int
watch_ssl_read(void *ssl, void *bytes, int len)
{
    const int n = core_ssl_read(ssl, bytes, len);

    if (n > 0 && pq_is_reading_msg()) {
        tell(bytes, (size_t)n);
    }
    return n;
}

#ifdef ENABLE_GSS
static __typeof__(gss_unwrap) *core_unwrap = NULL;

static OM_uint32
watch_unwrap(OM_uint32 *minor,
             gss_ctx_id_t context,
             gss_buffer_t wrapped,
             gss_buffer_t clear,
             int *is_confidential,
             gss_qop_t *quality)
{
    const OM_uint32 major = core_unwrap(minor, context, wrapped, clear, is_confidential, quality);

    if (major == GSS_S_COMPLETE && clear->length > 0 && pq_is_reading_msg()) {
        tell(clear->value, clear->length);
    }
    return major;
}
#endif

uint64_t
fence_input_received(void)
{
    return n_received;
}

uint64_t
fence_input_queued(void)
{
    int n = 0;

    return ioctl(MyProcPort->sock, FIONREAD, &n) == 0 ? (uint64_t)n : 0;
}

bool
fence_input_find(void)
{
    plain_slot = fence_import_find("recv");
    tls_slot = fence_import_find("SSL_read");
    gss_slot = fence_import_find("gss_unwrap");
    core_ssl_read = dlsym(RTLD_DEFAULT, "SSL_read");
    /* Writing back what is there shows whether the table can be written. */
    return plain_slot != NULL && fence_import_replace(plain_slot, *plain_slot) &&
           (!EnableSSL || (tls_slot != NULL && core_ssl_read != NULL));
}

bool
fence_input_watch(fence_input_fn on_arrival)
{
    tell = on_arrival;
    if (!fence_import_replace(plain_slot, watch_recv)) {
        return false;
    }
#ifdef ENABLE_GSS
    if (MyProcPort->gss != NULL && MyProcPort->gss->enc) {
        is_encrypted = true;
        core_unwrap = dlsym(RTLD_DEFAULT, "gss_unwrap");
        return core_unwrap != NULL && fence_import_replace(gss_slot, watch_unwrap);
    }
#endif
    is_encrypted = MyProcPort->ssl_in_use;
    return !is_encrypted ||
           (core_ssl_read != NULL && fence_import_replace(tls_slot, watch_ssl_read));
}
