"""Pretends to be a PostgreSQL server, and prints for each caller how far it went.

    impostor.py PORT CALLERS REQUEST [PEM]      # without a certificate and key it offers no TLS

`left`: before it said who it is. `refused`: it did not answer the request. `answered`: it did.
"""
import contextlib
import socket
import ssl
import struct
import sys

SSL_REQUEST = struct.pack("!II", 8, 80877103)


def authentication(code, more=b""):
    return b"R" + struct.pack("!II", 8 + len(more), code) + more


REQUESTS = {"password": authentication(3),
            "md5": authentication(5, b"salt"),
            "unbound": authentication(10, b"SCRAM-SHA-256\0\0"),
            "nothing": authentication(0) + b"Z\0\0\0\5I"}


def serve(caller, request, context):
    outcome = "left"
    with contextlib.suppress(OSError):
        said = caller.recv(8, socket.MSG_WAITALL)
        if said == SSL_REQUEST:
            caller.sendall(b"S" if context else b"N")
            caller = context.wrap_socket(caller, server_side=True) if context else caller
        if caller.recv(4096):
            outcome = "refused"
            caller.sendall(request)
            if caller.recv(4096)[:1] not in (b"", b"X"):
                outcome = "answered"
    caller.close()
    return outcome


def main(port, callers, request, pem=None):
    context = None
    if pem:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(pem)
    with socket.create_server(("", int(port))) as server:
        for _ in range(int(callers)):
            print(serve(server.accept()[0], REQUESTS[request], context))


if __name__ == "__main__":
    main(*sys.argv[1:])
