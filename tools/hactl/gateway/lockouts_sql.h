/*
 * lockouts_sql.h - the query of hactl lockouts. It returns a message for each rule or role.
 *
 * It matches pg_hba.conf for each role, database and address, with and without TLS, as
 * fence/ha_fence/access/admission.c does for one login. The addresses of the gateways are unknown,
 * so it tries every network and every host name that a rule mentions.
 *
 * $1: --was-lenient. $2: --was-listed. $3: the gateways accept clients without TLS. $4: they run
 * without our library. $5: PGPOOL_HBA. $6: the declared roles, as JSON.
 */
#ifndef HA_TOOLS_HACTL_LOCKOUTS_SQL_H
#define HA_TOOLS_HACTL_LOCKOUTS_SQL_H

#include "trust/secrets/loader_login.h"
#include "trust/secrets/pooler_login.h"

/* clang-format off */

static const char LOCKOUTS_UNREADABLE[] =
    "SELECT 'the primary has an invalid pg_hba.conf, or does not accept clients yet'"
    " WHERE NOT EXISTS (SELECT FROM pg_hba_file_rules WHERE user_name = '{all}')"
    " OR EXISTS (SELECT FROM pg_hba_file_rules WHERE error IS NOT NULL)";

/* Hawser's own rules end with those for the gateways' roles, or with a rejection if the owner has
 * no rules (agent/postgres/access/pg_hba.c). A rule's options can contain a password. */
static const char LOCKOUTS_FACTS[] =
    "WITH RECURSIVE lines AS (SELECT *, line_number <= coalesce("
    "   min(line_number) FILTER (WHERE user_name = '{+" POOLER_GROUP "}') OVER (),"
    "   max(line_number) FILTER (WHERE auth_method = 'reject') OVER ()) AS is_own,"
    "  CASE WHEN netmask IS NOT NULL THEN"
    "   inet_merge(address::inet & netmask::inet, address::inet | ~netmask::inet) END AS net"
    "  FROM pg_hba_file_rules WHERE type NOT IN ('local', 'hostgssenc')),"
    " rules AS (SELECT line_number AS n, type, database, user_name, net,"
    "  CASE WHEN net IS NULL THEN nullif(address, 'all') END AS host,"
    "  CASE WHEN options::text ~ '[{,]\"?clientcert=' THEN 'cert' ELSE auth_method END AS method,"
    "  concat_ws(' ', type, array_to_string(database, ','), array_to_string(user_name, ','),"
    "   coalesce(net::text, address), auth_method) AS shown"
    "  FROM lines WHERE NOT is_own OR type = 'hostnossl'),"
    " places AS (SELECT * FROM"
    "  (SELECT net FROM rules WHERE net IS NOT NULL UNION VALUES ('0.0.0.0/0'::cidr), ('::/0')) n,"
    "  (SELECT host FROM rules UNION SELECT NULL) h),"
    " belongs (member, parent) AS (SELECT oid, oid FROM pg_roles UNION"
    "  SELECT b.member, roleid FROM belongs b JOIN pg_auth_members m ON m.member = b.parent),"
    " roles AS (SELECT oid, rolname::text AS name, rolpassword ~ '^md5' AS has_md5,"
    "  ARRAY(SELECT pg_get_userbyid(parent)::text FROM belongs WHERE member = a.oid) AS groups,"
    /* Pgpool-II had the passwords of applications, and of declared roles with a file. The
     * agents mask the whole declaration if the role's name looks like that of a secret. */
    "  NOT rolsuper AND EXISTS (SELECT FROM pg_database WHERE datname = rolname AND datdba = a.oid)"
    "   OR EXISTS (SELECT FROM json_array_elements($6::json) e"
    "    WHERE e->>'name' = rolname AND e->>'value' ~* 'password_file|^[*]+$') AS had_copy"
    "  FROM pg_authid a WHERE rolcanlogin AND rolname !~ '^(" POOLER_GROUP "|" LOADER_GROUP ")'"
    "  AND NOT EXISTS (SELECT FROM lines WHERE is_own AND auth_method = 'reject'"
    "   AND database = '{all}' AND user_name = ARRAY[rolname::text] AND rolname <> 'all')),"
    " matches AS (SELECT name, has_md5, had_copy,"
    "  min(n) FILTER (WHERE type <> 'hostnossl') AS with_tls,"
    "  min(n) FILTER (WHERE type <> 'hostssl') AS without_tls"
    "  FROM roles r JOIN pg_database d"
    "   ON datallowconn AND has_database_privilege(r.oid, d.oid, 'CONNECT')"
    "  JOIN rules l ON EXISTS (SELECT FROM unnest(user_name) u WHERE CASE left(u, 1)"
    "    WHEN '+' THEN substr(u, 2) = ANY (groups) WHEN '/' THEN name ~ substr(u, 2)"
    "    ELSE u IN ('all', name) END)"
    "   AND EXISTS (SELECT FROM unnest(database) b WHERE CASE"
    "    WHEN b = 'sameuser' THEN datname = name"
    "    WHEN b IN ('samerole', 'samegroup') THEN datname = ANY (groups)"
    "    WHEN left(b, 1) = '/' THEN datname ~ substr(b, 2) ELSE b IN ('all', datname) END)"
    "  JOIN places p ON (l.net IS NULL OR l.net >>= p.net) AND (l.host IS NULL OR l.host = p.host)"
    "  GROUP BY name, has_md5, had_copy, datname, p.net, p.host),"
    " logins AS (SELECT name, has_md5, had_copy, t.method, t.shown,"
    "  CASE t.type WHEN 'hostssl' THEN t.shown ELSE p.shown END AS tls_rule,"
    "  p.method IS NULL OR p.method NOT IN ('scram-sha-256', 'md5', 'trust', 'password', t.method)"
    "   AS needs_tls"
    "  FROM matches JOIN rules t ON t.n = with_tls LEFT JOIN rules p ON p.n = without_tls"
    "  WHERE t.method IN ('scram-sha-256', 'md5', 'trust')"
    "   OR $2 AND t.method IN ('password', 'ldap', 'pam', 'radius'))";

#define LOCKOUTS_NAMES "string_agg(DISTINCT quote_ident(name), ', ' ORDER BY quote_ident(name))"

static const char LOCKOUTS_MESSAGES[] =
    " SELECT format('The access rule \"%s\" will refuse clients that connect to a gateway without"
    " TLS. Add sslmode=require to the clients of these roles: %s', tls_rule, " LOCKOUTS_NAMES ")"
    "  FROM logins WHERE $1 AND $3 AND needs_tls GROUP BY tls_rule"
    " UNION SELECT format('The rule \"%s\" in PGPOOL_HBA will refuse clients without TLS. Add"
    " sslmode=require to them, or change the rule to \"host ... scram-sha-256\".', trim(line))"
    "  FROM regexp_split_to_table($5, '[|\\r\\n]') line"
    "  WHERE $1 AND $2 AND $3 AND line ~ '^\\s*hostssl\\s.*\\spassword\\s*$'"
    " UNION SELECT format('The role %I will need TLS at Pgpool-II, because %s. Add sslmode=require"
    " to its clients, or list the role in PGPOOL_USERS_FILE.', name,"
    "  CASE WHEN $4 THEN 'of HAPOOL_PRELOAD=off' WHEN method = 'md5' THEN 'it has an MD5 password'"
    "   ELSE format('of the access rule \"%s\"', shown) END)"
    "  FROM logins WHERE $2 AND $3 AND had_copy AND ($4 OR NOT needs_tls"
    "   AND (method NOT IN ('scram-sha-256', 'md5', 'trust') OR method = 'md5' AND has_md5))"
    " UNION SELECT format('Pgpool-II will check passwords despite the access rule \"%s\". Set a"
    " password with ALTER ROLE for these roles, and give it to their clients: %s', shown, "
    LOCKOUTS_NAMES ") FROM logins WHERE $2 AND NOT $4 AND method = 'trust' GROUP BY shown"
    " UNION SELECT 'Pgpool-II will look up all roles in the database postgres, which is missing or"
    " closed. Create it, or run: ALTER DATABASE postgres ALLOW_CONNECTIONS true"
    " CONNECTION LIMIT -1'"
    "  WHERE $2 AND NOT $4 AND NOT EXISTS (SELECT FROM pg_database"
    "   WHERE datname IN ('postgres', 'template1') AND datallowconn AND datconnlimit <> 0)"
    " ORDER BY 1";

/* clang-format on */

#endif
