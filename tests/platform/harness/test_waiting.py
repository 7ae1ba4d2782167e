"""Waiting for conditions: dev/lab/waiting.py."""
import unittest
from unittest import mock

import pytest

import harness
import waiting

pytestmark = pytest.mark.default


class AWait(unittest.TestCase):
    def setUp(self):
        """A machine that nobody measures."""
        self.machine = waiting.Machine()
        self.machine.has_changed = lambda: False
        patch = mock.patch.object(waiting, "MACHINE", self.machine)
        patch.start()
        self.addCleanup(patch.stop)

    def test_its_message_says_what_it_saw_last(self):
        seen = iter(range(1000))
        with self.assertRaisesRegex(harness.LabError, r"^waited 0 s for an end .*last: \[\]$"):
            waiting.wait_for("an end", lambda: [][next(seen):], 0)
        with self.assertRaisesRegex(harness.LabError, "last: n2 is the primary$"):
            waiting.wait_for("an end", lambda: None, 0, saw=lambda: "n2 is the primary")

    def test_who_gives_no_answer_is_asked_again(self):
        answers = [waiting.NoAnswer("n1 is silent"), "n1"]
        self.assertEqual(waiting.wait_for("n1", mock.Mock(side_effect=answers), 5, every=0), "n1")
        with self.assertRaisesRegex(harness.LabError, "last: n1 is silent$"):
            waiting.wait_for("n1", mock.Mock(side_effect=waiting.NoAnswer("n1 is silent")), 0)

    def test_overload_counts_only_since_the_test_began(self):
        self.machine.measure = lambda: self.machine.seen.append((30, 1.0, 0.5))
        for slowness, load in (6.0, 1.0), (1.0, 10_000.0):
            self.machine.seen = [(10, slowness, load)]
            self.assertRegex(self.machine.verdict(since=5), "^OVERLOAD")
            self.assertRegex(self.machine.verdict(since=20), "^no overload")

    def test_any_other_failure_ends_it_at_once(self):
        with self.assertRaisesRegex(harness.LabError, "^two primaries$"):
            waiting.wait_for("n1", mock.Mock(side_effect=waiting.LabError("two primaries")), 60)

    def test_a_deadline_stretches_with_the_machine_and_not_beyond_its_most(self):
        now = [0.0]
        with mock.patch.object(waiting.time, "monotonic", lambda: now[0]):
            for slowness, most, end in ((1, None, 10), (3, None, 30), (8, 20, 20)):
                self.machine.slowness, now[0] = slowness, 0.0
                deadline = waiting.Deadline(10, most)
                now[0] = end - 1
                self.assertFalse(deadline.is_over(), (slowness, most))
                now[0] = end + 1
                self.assertTrue(deadline.is_over(), (slowness, most))

    def test_what_a_condition_keeps_is_closed_when_the_wait_ends(self):
        thing = mock.Mock()
        waiting.wait_for("it", lambda: waiting.kept().setdefault("session", thing))
        thing.close.assert_called_once()
        self.assertIsNone(waiting.kept())


class TheMachine(unittest.TestCase):
    def test_it_is_measured_once_and_again_when_the_load_changes_a_lot(self):
        machine = waiting.Machine()
        load, now = [1.0], [100.0]
        with mock.patch.object(waiting.os, "getloadavg", lambda: (load[0], 0, 0)), \
                mock.patch.object(waiting.time, "monotonic", lambda: now[0]), \
                mock.patch.object(waiting.subprocess, "run",
                                  lambda *_, **__: now.__setitem__(0, now[0] + 0.06)):
            self.assertTrue(machine.has_changed())
            self.assertAlmostEqual(machine.measure(), 20 * 0.06 / waiting.QUIET_S)
            now[0] += 3600
            self.assertFalse(machine.has_changed())
            load[0] = 4.0
            self.assertTrue(machine.has_changed())
