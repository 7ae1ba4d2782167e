/*
 * hactl - asks the agents, and steers them.
 */
#include <string.h>

#include "tools/hactl/common/hactl.h"
#include "tools/hactl/settings/node_file.h"

int
main(int argc, char **argv)
{
    if (argc == 3 && strcmp(argv[1], "--read-env") == 0) {
        return node_file_print(argv[2], stdout);
    }
    return (int)hactl_run(argc, argv, stdout, stderr);
}
