"""An application's secrets on the model. tests/platform/packages/cases_moving.py has engines."""
import base64
import contextlib

import docker_model
from harness import check
from image_updates import with_client
import local_gateways

MEMBERS = "PRIMARY_IP=192.0.2.11\nREPLICAS_IP=192.0.2.12,192.0.2.13\n"


class Swarm(local_gateways.Swarm):
    """It removes no secret that is in use, as Docker does not."""
    has_roles = False  # each one, and none is removed

    def command(self, words):
        if self.has_roles and "state" in words:
            return "echo active"
        if words[-3:] == ["app", "list", "-"]:
            return "cat"
        return super().command(words)

    def mounts(self, service):
        return {each["File"]["Name"]: each for each in
                docker_model.container_spec(service).get("Secrets") or ()}

    def request(self, method, path, query, body):
        if method == "DELETE" and any(
                path == f"secrets/{each['SecretName']}" for service in self.state["services"]
                for each in self.mounts(service).values()):
            raise docker_model.Refusal(400, "in use")
        return super().request(method, path, query, body)

    def value(self, name):
        return base64.b64decode(self.find("secrets", name)["Spec"]["Data"]).decode()

    def names(self, app):
        return [s["Spec"]["Name"] for s in self.state["secrets"] if app in s["Spec"]["Name"]]


@contextlib.contextmanager
def with_shop():
    with Swarm(3, has_secrets=False) as swarm:
        swarm.write("env", MEMBERS + local_gateways.SMALL)
        for words in "secrets", "deploy", "app add shop", "app add blog":
            swarm.hawser(words)
        done = swarm.run("service", "create", "-d", "--no-resolve-image", "--name=web", "--secret",
                         "source=hawser_url_shop,target=my url,uid=7,mode=0440", "hawser-pgpool",
                         program=swarm.env["CLIENT"])
        check(done.returncode == 0, done.stderr)
        yield swarm


def a_new_password_reaches_each_secret_after_any_interruption():
    with with_shop() as swarm:
        old, of_blog = swarm.value("hawser_password_shop"), swarm.value("hawser_password_blog")
        swarm.has_roles = True
        for step in "secret create", "service update", "secret rm hawser_password_shop":
            with with_client(swarm, f'[[ "$* " != "{step} "* ]] || '
                             '{ $real "$@"; echo lost >&2; exit 1; }'):
                swarm.hawser("app password shop --new", "lost")
        swarm.hawser("app password shop --new")
        new = swarm.value("hawser_password_shop")
        url = swarm.mounts(swarm.find("services", "web"))["my url"]
        check(new != old, "the password is the same")
        check(swarm.value(url["SecretName"]) == swarm.url() and f":{new}@" in swarm.url(), url)
        check((url["File"]["UID"], url["File"]["Mode"]) == ("7", 0o440), url)
        check(len(swarm.names("shop")) == 3, swarm.names("shop"))
        check(swarm.value("hawser_password_blog") == of_blog, "another application's has changed")
        check("these services use them: web." in swarm.hawser("app remove shop"),
              "web is not named")
        swarm.hawser("app remove blog")
        check(not swarm.names("blog"), swarm.names("blog"))
    return ()


def no_gateway_restarts_for_an_application():
    with with_shop() as swarm:
        check(".apps" not in str(swarm.task("pgpool")), "a gateway has a password")
        n_deployments = len(swarm.history)
        swarm.hawser("app add wiki")
        check(len(swarm.history) == n_deployments, "the stack was deployed")
        for words, text in (("app load shop - --undo", "app restore NAME --undo"),
                            ("app add shop --drop-data", "only an option of app remove"),
                            ("app remove a'b", "invalid name"), ("app load shop /", "readable"),
                            (f"app dump shop {swarm.dir}/env", "not overwritten")):
            swarm.hawser(words, text)
    return ()


def the_list_asks_docker_no_more_for_more_applications():
    with with_shop() as swarm:
        def listed():
            n_before = len(swarm.typed().splitlines())
            done = swarm.run("app", "list", "--env", swarm.dir / "env")
            return done.stdout.splitlines(), len(swarm.typed().splitlines()) - n_before

        known, n_calls = listed()
        labels = swarm.find("secrets", "hawser_password_shop")["Spec"]["Labels"]
        check(f"shop {labels['hawser.verifier'].split('$')[1]}" in known and len(known) == 2, known)
        for name, stack, app in (*((f"hawser_password_a{n}", "hawser", f"a{n}") for n in range(30)),
                                 ("hawser_password_shop_copy", "hawser", "shop"),
                                 ("other_password_wiki", "other", "wiki")):
            swarm.add("secrets", {"Name": name,
                                  "Labels": {"hawser.app.of": stack, "hawser.app": app}})
        known, n_more_calls = listed()
        check((len(known), n_more_calls) == (32, n_calls), f"{known}, {n_more_calls}, {n_calls}")
    return ()


def an_older_database_container_does_not_run_this_releases_hactl_commands():
    with with_shop() as swarm:
        swarm.add_container()
        for protocol, is_used in (docker_model.PROTOCOL, True), ("0.5", False):
            swarm.state["containers"][0]["Labels"]["hawser.hadeploy"] = protocol
            swarm.write("typed", "")
            swarm.hawser("app list")
            check((" c1 hactl app list" in swarm.typed()) == is_used, swarm.typed())
    return ()


CHECKS = (the_list_asks_docker_no_more_for_more_applications,
          an_older_database_container_does_not_run_this_releases_hactl_commands,
          a_new_password_reaches_each_secret_after_any_interruption,
          no_gateway_restarts_for_an_application)
