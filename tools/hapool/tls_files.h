/*
 * tls_files.h - keeps ca.crt, gateway.crt and gateway.key in the run directory.
 *
 * They are copies of HA_TLS_CA_FILE, HA_TLS_CERT_FILE and HA_TLS_KEY_FILE where those are set.
 * Otherwise the gateway makes a key, and an agent issues a certificate for HA_GATEWAY_NAMES: at the
 * start, once a day, and whenever the agents' CAs change. The key never leaves the gateway.
 *
 * Errors: after one, the files of before stay.
 * Memory: all zero is a valid beginning; it lives as long as the process.
 */
#ifndef HA_HAPOOL_TLS_FILES_H
#define HA_HAPOOL_TLS_FILES_H

#include "tools/hapool/agents/agents.h"
#include "trust/material.h"
#include "trust/subject.h"

struct tls_files {
    struct trust_material own; /* from the variables' files; empty where they are not set */
    uint64_t own_stamp;
    bool is_own_written;
    struct trust_material made; /* only a key */
    struct call *call;
    uint64_t authorities; /* what the agents said of their CAs when the certificate was asked for */
    int64_t ask_at;
    int64_t renew_at;
    char refused[TRUST_NAMES_MAX]; /* the names that the certificate lacks */
    int64_t names_at;              /* when to ask for those again */
    struct err said;
    bool is_complete; /* all three files are there */
};

/* Judges the variables, and reads their files if they have changed. These may be root's alone. */
int tls_files_read(struct tls_files *t, struct err *err) HA_MUST_CHECK;

/* Does what is due, without waiting, and logs what fails. True when files were written. */
bool tls_files_keep(struct tls_files *t,
                    const struct hapool_config *config,
                    struct hapool_agents *agents,
                    const struct hapool_fact *fact);

#endif
