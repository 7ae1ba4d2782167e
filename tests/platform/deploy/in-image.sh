# shellcheck shell=bash
# The beginning of each stand-in for `docker`: every image has the hadeploy of the build, but for those
# that are named "former" or "absent".
case "$*" in
"run "*/hadeploy\ former* | "run "*/hadeploy\ absent*) exit 127 ;;
"run "*/hadeploy*) exec "${BASH_SOURCE[0]%/*}/../../../build/tools/hadeploy/hadeploy" "${*: -1}" ;;
"image ls "*) echo "${NEWEST-newest}"; exit ;;
esac

# The status of a cluster that has the file's primary.
as_deployed() { printf '{"leader": "%s", "declaration": {"primary": "%s"}}' "$PRIMARY_IP" "$PRIMARY_IP"; }
