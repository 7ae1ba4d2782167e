"""Settings that must be refused: (name, value, what the refusal has to say)."""

OWNED = "Hawser manages this setting"
# In a file, which may be another server's, these are named and left out instead.
LEFT_OUT_OF_FILES = (
    ("port", "5433", OWNED),
    ("listen_addresses", "localhost", OWNED),
    ("synchronous_standby_names", "a", OWNED),
    ("primary_conninfo", "host=elsewhere", OWNED),
    ("hot_standby", "off", OWNED),
    ("recovery_target_time", "2030-01-01", OWNED),
    ("ssl_cert_file", "/x", "HA_TLS_POSTGRES_CERT_FILE"),
    ("wal_level", "minimal", "only replica and logical"),
    ("max_wal_senders", "2", "at least 10"),
    ("max_replication_slots", "0", "at least 10"),
)
INCLUDE = ("include", "/etc/passwd", "write its settings here")  # a file may have one
WRONG = (
    # names
    ("shared_bufers", "1GB", 'unrecognized configuration parameter "shared_bufers"'),
    ("checkpoint_segments", "32", 'unrecognized configuration parameter "checkpoint_segments"'),
    ("1st", "1", "not the name of a setting"),
    ("block_size", "4096", 'parameter "block_size" cannot be changed'),
    ("server_version", "99", 'parameter "server_version" cannot be changed'),
    ("data_checksums", "on", 'parameter "data_checksums" cannot be changed'),
    # the agent's own
    ("ha_fence.lease_file", "off", OWNED),
    ("wal_level", "most", "only replica and logical"),
    # numbers and units
    ("work_mem", "1XB", 'Valid units for this parameter are "B", "kB"'),
    ("work_mem", "8mb", 'invalid value for parameter "work_mem": "8mb"'),
    ("work_mem", "1", '1 kB is outside the valid range for parameter "work_mem" (64 '),
    ("statement_timeout", "5GB", 'Valid units for this parameter are "us", "ms"'),
    ("checkpoint_timeout", "1s", " .. 86400"),
    ("max_connections", "many", 'invalid value for parameter "max_connections": "many"'),
    ("max_connections", "99999999999", "Value exceeds integer range"),
    ("checkpoint_completion_target", "1.5", "(0 .. 1)"),
    ("max_stack_depth", "100GB", "must not exceed"),
    # words and lists
    ("fsync", "maybe", 'parameter "fsync" requires a Boolean value'),
    ("log_statement", "some", "Available values: none, ddl, mod, all."),
    ("timezone", "Mars/Olympus", 'invalid value for parameter "TimeZone": "Mars/Olympus"'),
    ("datestyle", "iso, ydm", 'Unrecognized key word: "ydm"'),
    ("log_destination", "stderr,printer", 'Unrecognized key word: "printer"'),
    ("search_path", '"a', "List syntax is invalid"),
    ("lc_monetary", "xx_YY", 'invalid value for parameter "lc_monetary": "xx_YY"'),
    # right by themselves, but no server starts with them
    ("shared_buffers", "8000GB", "MB of memory"),
    ("max_connections", "3", "higher than superuser_reserved_connections"),
    ("shared_preload_libraries", "pg_stat_statments", "pg_stat_statments.so is not installed"),
    ("session_preload_libraries", "auto_explian", "auto_explian.so is not installed"),
    ("local_preload_libraries", "auto_explain", "auto_explain.so is not installed"),
    ("shared_preload_libraries", "/nowhere/x.so", 'could not access file "/nowhere/x.so"'),
    ("shared_preload_libraries", "/etc/passwd", 'could not load library "/etc/passwd"'),
)
