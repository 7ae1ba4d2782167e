"""A client that, like some drivers, answers one request for a password in clear text and no other.

usage: plain_client.py HOST PORT USER PASSWORD DATABASE
Prints the number of each request for authentication (0 is success), and `ready` if it has a
session. A password that ends with $ is sent without that sign and without its NUL.
"""
import socket
import ssl
import struct
import sys


def main(host, port, user, password, database):
    plain = socket.create_connection((host, int(port)), timeout=60)
    plain.sendall(struct.pack("!II", 8, 80877103))
    assert plain.recv(1) == b"S"
    context = ssl.create_default_context()
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    s = context.wrap_socket(plain)
    answers = s.makefile("rb")

    def send(kind, body):
        s.sendall(kind + struct.pack("!I", len(body) + 4) + body)
    send(b"", struct.pack("!I", 3 << 16) + f"user\0{user}\0database\0{database}\0\0".encode())
    while head := answers.read(5):
        body = answers.read(int.from_bytes(head[1:], "big") - 4)
        if head[:1] == b"R":
            print(body[3], end=" ")
            if body[3] == 3:
                send(b"p", (password[:-1] if password.endswith("$") else password + "\0").encode())
            elif body[3] != 0:
                return
        elif head[:1] == b"Z":
            print("ready")
            send(b"X", b"")
            return


if __name__ == "__main__":
    main(*sys.argv[1:])
