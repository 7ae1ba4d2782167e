"""Runs a command as Docker's seccomp profile does without SYS_PTRACE: pidfd_getfd fails."""
import ctypes
import errno
import os
import struct
import sys

PIDFD_GETFD = 438
PR_SET_SECCOMP, MODE_FILTER = 22, 2
LOAD, IF_EQUAL, RETURN = 0x20, 0x15, 0x06
ERRNO, ALLOW = 0x50000, 0x7fff0000

STEPS = ((LOAD, 0, 0, 0), (IF_EQUAL, 0, 1, PIDFD_GETFD), (RETURN, 0, 0, ERRNO | errno.EPERM),
         (RETURN, 0, 0, ALLOW))
code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *step) for step in STEPS))
if ctypes.CDLL(None).prctl(PR_SET_SECCOMP, MODE_FILTER,
                           struct.pack("HP", len(STEPS), ctypes.addressof(code))) != 0:
    sys.exit("the kernel refuses the filter")
os.execv(sys.argv[1], sys.argv[1:])
