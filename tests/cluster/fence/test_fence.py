"""Tests of the fence against a real PostgreSQL.

The servers listen on Unix sockets in directories of their own and run as the user postgres. --full
repeats each fault ten times. --reps=N repeats all of them N times, so that --full can be had in
pieces: --results=FILE adds those of the cluster up.
"""
import shutil
import tempfile

import pytest

import bench
import cluster
import clusters
import collect
import freeze
import guard
import harness
import matrix
import renewals
import states


class Place(harness.Place):
    """A workbench with the one data directory that was made for all tests."""

    template = None

    def __init__(self, name, args):
        super().__init__(name, args)
        self.bench = bench.Bench(f"{harness.ROOT}/build", self.template,
                                 args.reps or (10 if args.full else 1))
        self.bench.is_whole = args.full or args.reps > 0
        self.bench.results = args.results

    def call(self, function):
        function(self.bench)

    def tell(self):
        for lab in self.bench.labs:
            clusters.tell_logs(self, lab)

    def close(self, is_failed):
        if self.is_kept or (is_failed and self.bench.labs):
            self.note(f"kept {self.bench.dir}")
            self.bench.dir = "/nonexistent"
        self.bench.close()


@pytest.fixture(scope="module")
def place_type():
    with tempfile.TemporaryDirectory(prefix="fence-") as folder:
        shutil.chown(folder, "postgres")
        Place.template = f"{folder}/data"
        bench.make_template(Place.template)
        yield Place


test = collect.test_of([function for module in (cluster, matrix, states, guard, freeze, renewals)
                        for function in module.TESTS])
