"""hadeploy reads an env.py as Python would or refuses it, whatever its size and its bytes."""
import random
import subprocess

from hadeploy_input import HADEPLOY, request

LIMIT = 1 << 20
FIRST = "POSTGRES_PRIMARY_NODE = 'n1'\n"
# What is repeated up to a size. Each has been, or could be, quadratic.
SHAPES = {"settings": "SETTING_{} = 'value'\n", "blank lines": "\n", "one list": "A,STACK,",
          "keywords": "as ", "one name": "A", "a block": "if a:", "brackets": "(",
          "faults": "STACK = f({})\n", "near misses": "STACKS = {}\n"}
PIECES = ("STACK = 'a'", 'STACK="b"', "STACK += 'c'", "A = STACK = 'd'", "A, STACK = 'e', 'f'",
          "STACK = A", "del STACK", "for STACK in 'g': pass", "A = 'h'", "B = STACK == 'i'",
          "if 0:\n  STACK = 'j'", "if 0: A = 1", "B = '''\nSTACK = 'k'\n'''", "# STACK = 'l'",
          "B = dict(\nSTACK = 'm')", "STACK = \\\n 'n'", "B = '\\'; STACK = 1 #'",
          "PORT_DATABASE=7", "STACK = 'o' 'p'", "STACK = 'q' # it's", "def f():\n\n  STACK = 'r'")


def filled(shape, size):
    text = FIRST + "".join(shape.format(i) for i in range(size // len(shape.format(0)) + 1))
    return text[:size].encode()


def question(env_py, env=b""):
    return request({}, {"env": env, "env.py": env_py}, env_file="hawser.env", env_py="env.py")


def read(env_py, env=b""):
    """Its records. A reader that is not linear ends at one of the two limits."""
    done = subprocess.run(["prlimit", f"--data={96 << 20}", "--cpu=10", HADEPLOY, "look"],
                          input=question(env_py, env), capture_output=True, check=False)
    assert done.returncode == 0, (done.returncode, done.stderr, env_py[:300], env[:300])
    return done.stdout.decode("latin-1").split("\0")


def files_are_read_up_to_their_limit_and_refused_beyond():
    for name, shape in SHAPES.items():
        text = filled(shape, LIMIT)
        for said in read(text), read(b"", text):
            if "set POSTGRES_PRIMARY_NODE=n1" not in said or len(said) > 120:
                yield f"{name}: {len(said)} records: {str(said)[:300]}"
    text = filled("\n", LIMIT + 1)
    for name, said in ("env.py", read(text)), ("hawser.env", read(b"", text)):
        if not said[0].startswith(f"die {name}: the file is too large (the limit is 1 MB)"):
            yield f"{name}: {said}"


def a_random_env_py_means_what_it_means_to_python_or_is_refused():
    dice = random.Random(1)
    n_compared = 0
    for _ in range(120):
        text = FIRST + "A = STACK_X = 'x'\nSTACK = 'first'\n" + "".join(
            dice.choice(PIECES) + dice.choice(("\n", "\n", "\r\n", "; ")) for _ in range(3))
        damaged = bytearray(text.encode())
        for _ in range(dice.randrange(1, 6)):
            at = dice.randrange(len(damaged))
            damaged[at:at + dice.randrange(3)] = [dice.choice(b"'\"\\()#;=\n\r \0\xe2\x80\xff")]
        read(bytes(damaged), bytes(damaged))
        values = {}
        try:
            exec(text, values)
        except (SyntaxError, NameError):
            continue
        said = read(text.encode())
        if not any(x.startswith("fault") for x in said):
            n_compared += 1
            if f"set STACK={values.get('STACK')}" not in said:
                yield f"{text!r}: {said}"
    if n_compared < 20:
        yield f"only {n_compared} files were accepted"


CHECKS = (files_are_read_up_to_their_limit_and_refused_beyond,
          a_random_env_py_means_what_it_means_to_python_or_is_refused)
