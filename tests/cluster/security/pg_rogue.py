"""A server and a client that do what no real one would, for on_pgpool.py.

    pg_rogue.py postgres|http PORT PEM                     prints what it is sent; PEM may be empty
    pg_rogue.py tls|plain|broken HOST PORT USER PASSWORD   prints how far the login came
"""
import contextlib
import socket
import ssl
import struct
import sys

SSL_REQUEST = struct.pack("!ii", 8, 80877103)
ASKS_PASSWORD = b"R" + struct.pack("!ii", 8, 3)
IS_IN = b"R" + struct.pack("!ii", 8, 0)
TLS_ALERT = b"\x15\x03\x03\x00\x02\x02\x28"


def answer(s, protocol, pem):
    if protocol == "postgres":
        print(s.recv(8), flush=True)
        s.sendall(b"S" if pem else b"N")
    if pem:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(pem)
        s = context.wrap_socket(s, server_side=True)
    with s:
        print(s.recv(16384)[:80], flush=True)
        s.sendall(ASKS_PASSWORD if protocol == "postgres" else b"HTTP/1.0 200 OK\r\n\r\n")
        print(s.recv(16384)[:80], flush=True)


def serve(protocol, port, pem):
    listener = socket.create_server(("", int(port)))
    print("listening", flush=True)
    while True:
        with contextlib.suppress(OSError), listener.accept()[0] as s:
            answer(s, protocol, pem)


def log_in(how, host, port, user, password):
    s = socket.create_connection((host, int(port)))
    if how != "plain":
        s.sendall(SSL_REQUEST)
        s.recv(1)
    if how == "tls":
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        s = context.wrap_socket(s)
    body = f"user\0{user}\0database\0lab\0\0".encode()
    with contextlib.suppress(OSError):
        s.sendall((TLS_ALERT if how == "broken" else b"")
                  + struct.pack("!ii", 8 + len(body), 3 << 16) + body)
        while got := s.recv(16384):
            if IS_IN in got:
                return "in"
            if ASKS_PASSWORD in got:
                print("asked", end=" ")
                # One that ends with $ is sent without that sign and without its NUL.
                sent = (password[:-1] if password.endswith("$") else password + "\0").encode()
                s.sendall(b"p" + struct.pack("!i", 4 + len(sent)) + sent)
    return "out"


if __name__ == "__main__":
    print((serve if sys.argv[1] in ("postgres", "http") else log_in)(*sys.argv[1:]))
