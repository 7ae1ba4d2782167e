"""A client of PCP that sends any bytes."""
import contextlib
import hashlib
import socket

import wire_session as wire


def md5(data):
    return hashlib.md5(data).hexdigest().encode()


def ask(address, user, password, request):
    """All that Pgpool answers until it hangs up. Without a password there is no login."""
    answer = b""
    with address.connect(10) as sock, sock.makefile("rb") as answers:
        if password is not None:
            sock.sendall(wire.message("M"))
            salt = answers.read(9)[5:]
            proof = md5(md5(md5(password.encode()) + user.encode()) + salt)
            request = wire.message("R", wire.strings(user, proof)) + request
        with contextlib.suppress(OSError):  # unread bytes turn Pgpool's close into a reset
            sock.sendall(request)
            sock.shutdown(socket.SHUT_WR)
            while part := answers.read1():
                answer += part
    return answer
