"""The role that gateways log in as: trust/secrets/pooler_login.c once more, so that tests notice
when the derivation changes, which would lock the gateways of another version out."""
import hmac


def derive(secret):
    """(user, password) for one generation of the pooler's secret."""
    def digits(context):
        key = hmac.digest(b"", secret.strip().encode(), "sha256")
        return hmac.digest(key, b"hawser pooler login v1\0" + context + b"\1", "sha256").hex()
    return "hawser_pooler_" + digits(b"user")[:8], digits(b"password")
