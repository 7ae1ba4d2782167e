"""Debian's node-pg cannot be installed beside another maker's Node.js, so it is unpacked."""
import glob

import lab as labs


def unpack(place):
    """-> the value for NODE_PATH"""
    download = ("apt-get", "download", "-o", "Acquire::Retries=3", "node-pg", "node-split2",
                "node-xtend")
    if labs.run(*download, cwd=place, check=False, timeout=300).returncode != 0:
        labs.run("apt-get", "update", timeout=300)
        labs.run(*download, cwd=place, timeout=300)
    for package in glob.glob(f"{place}/*.deb"):
        labs.run("dpkg-deb", "--extract", package, place)
    return f"{place}/usr/share/nodejs"
