"""A client's side of SCRAM-SHA-256, without channel binding."""
import base64
import hashlib
import hmac
import os
import struct


class Exchange:
    """Each method returns the body of a password message."""

    def __init__(self) -> None:
        self.first = b"n=,r=" + base64.b64encode(os.urandom(18))

    def begin(self) -> bytes:
        return b"SCRAM-SHA-256\0" + struct.pack("!i", len(self.first) + 3) + b"n,," + self.first

    def prove(self, password: bytes, challenge: bytes) -> bytes:
        nonce, salt, rounds = (part[2:] for part in challenge.split(b","))
        salted = hashlib.pbkdf2_hmac("sha256", password, base64.b64decode(salt), int(rounds))
        key, final = hmac.digest(salted, b"Client Key", "sha256"), b"c=biws,r=" + nonce
        signature = hmac.digest(hashlib.sha256(key).digest(),
                                b",".join((self.first, challenge, final)), "sha256")
        return final + b",p=" + base64.b64encode(bytes(a ^ b for a, b in zip(key, signature)))
