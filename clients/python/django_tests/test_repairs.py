"""The warnings, refusals and order of retry, cancel and run now, in the admin and the commands."""

import json
import random
import re
from contextlib import suppress
from io import StringIO
from typing import Any

from admin_support import TASKS, AdminCase, batch, end, enqueue, expire, item, manage, start, status, suspend, text
from django.core.management import CommandError, call_command
from django.db import connection, transaction
from django.test import TestCase
from pgqueue.django.actions import RetryExceptDuplicates
from pgqueue.django.backend import get_backend
from shop import tasks
from support import sql

SUCCEED = "complete(id, lease_number)"
SEEDS = 5


def replaced() -> tuple[str, str]:
    old = enqueue(payload=10, active_key="price", on_duplicate="LATEST", max_attempts=2)
    start()
    new = enqueue(payload=12, active_key="price", on_duplicate="LATEST")
    return end(old, "fail(id, lease_number, 'down', retry_after => '0')"), end(new, SUCCEED)


def copy(task_id: str, discard: bool = False) -> str:
    return sql("select task_id::text from pgqueue.copy_task(%s, '2', discard_original => %s)", task_id, discard)


def compensated() -> tuple[str, str]:
    """Returns a failed task and its failure task."""
    sql("select pgqueue.declare_task('refund', queue => 'refund', max_attempts => 1)")
    sql("select pgqueue.declare_task('charge', on_failure => 'refund')")
    charge = end(enqueue("charge"))
    return charge, sql("select failure_task_id::text from pgqueue.list_failure_links(array[%s::uuid])", charge)


def line(key: str) -> list[str]:
    return sql(
        """select array(select e.task_id::text from pgqueue.sequence_entry e
        where e.key = pgqueue._sequence_id(%s) and e.task_id is not null order by e.number)""",
        key,
    )


class Previews(AdminCase):
    def assert_announced(self, action: str, ids: list[str], *phrases: str) -> None:
        before, errors = list(map(status, ids)), StringIO()
        with suppress(CommandError):  # if some task would be refused
            manage(f"pgqueue_{action}", "--dry-run", *ids, stderr=errors)
        page = text(self.act("retry_all" if action == "retry" else action, *ids))
        for phrase in phrases:
            self.assertIn(phrase, page)
            self.assertIn(phrase, errors.getvalue())
        self.assertEqual(list(map(status, ids)), before)

    def assert_not_offered(self, action: str, task_id: str, reason: str) -> None:
        self.assertNotContains(self.detail(task_id), f'value="{action}"')
        page = self.act(action, task_id)
        self.assertIn(f"Left out: {reason}", text(page))
        self.assertNotContains(page, 'type="submit" class="default"')
        self.assertContains(self.act(action, task_id, confirmed=1), 'class="error"')

    def test_retry_of_a_selection_skips_duplicates(self) -> None:
        ids = [end(enqueue(active_key=key)) for key in ("a", "a", "b", "c")]
        end(enqueue(active_key="b"), SUCCEED)
        page = self.act("retry", *ids)
        self.assertIn("2 selected tasks cannot be retried", text(page))
        self.assertIn("It is skipped: a newer task has had its active key", text(page))
        enqueue(active_key="c")
        self.assertIn("a pending task holds its active key", text(self.confirm(page)))
        self.assertRaisesMessage(CommandError, "1 task(s)", manage, "pgqueue_retry", "--skip-duplicates", ids[0])
        self.assertEqual(list(map(status, ids)), ["FAILED", "READY", "FAILED", "FAILED"])
        self.assertEqual(sql("select selection from pgqueue.list_audit()"), "(duplicates skipped)")

        manage("pgqueue_retry", ids[0])
        self.confirm(self.act("retry", ids[2], from_task=1))
        self.confirm(self.act("retry_all", ids[3]))
        self.assertEqual(set(map(status, ids)), {"READY"})

    def test_retry_warns_of_a_newer_task_that_has_run(self) -> None:
        old = end(enqueue(payload=10, active_key="price", on_duplicate="LATEST"))
        new = end(enqueue(payload=12, active_key="price", on_duplicate="LATEST"), SUCCEED)
        self.assert_announced("retry", [old], f"The newer task {new} has had the same key")

    def test_retry_warns_of_a_key_whose_work_is_done(self) -> None:
        old, new = end(enqueue(active_key="k")), end(enqueue(active_key="k"), SUCCEED)
        self.assert_announced("retry", [old], f"The newer task {new} has had its own or its parent")

    def test_retry_warns_of_other_tasks_with_the_same_work(self) -> None:
        old, new = replaced()
        original, discarded, plain = end(enqueue()), end(enqueue()), end(enqueue())
        keyed = end(enqueue(active_key="k"))
        derived = tasks.once.enqueue().id
        manage("pgqueue_cancel", derived)
        warnings = {
            derived: f"The pending task {tasks.once.enqueue().id} has the same unique key",
            old: f"The newer task {new} has replaced it",
            original: f"It was copied to {copy(original)}",
            discarded: f"The newer task {copy(discarded, discard=True)} has replaced it",
            keyed: f"The pending task {enqueue(active_key='k')} has the same unique key",
        }
        for task_id, warning in warnings.items():
            self.assert_announced("retry", [task_id], warning)
        self.assertNotIn("arning", text(self.act("retry", plain)))
        page = self.act("retry_all", plain, *warnings)
        self.assertIn("Read the warnings about 5 tasks", text(page))
        self.assertIn("6 tasks retried", text(self.confirm(page)))

    def test_retry_warns_of_a_key_that_selected_tasks_share(self) -> None:
        ids = [end(enqueue(active_key="k")), end(enqueue(active_key="k"))]
        self.assertNotIn("arning", text(self.act("retry", ids[1])))
        self.assert_announced("retry", ids, "Another selected task has the same unique key")

    def test_an_ambiguous_key_stops_no_retry(self) -> None:
        sql("select pgqueue.declare_task('job', active_key_template => '{$.a}-{$.b}')")
        payload = {"a": "x", "b": "y-z"}
        ids = [end(enqueue(payload=payload)), end(enqueue("other", active_key="k"))]
        enqueue(payload={"a": "x-y", "b": "z"})
        holders = enqueue(payload=payload), enqueue("other", active_key="k")
        self.assert_announced("retry", ids, *(f"The pending task {holder} has the same" for holder in holders))
        self.assertEqual(manage("pgqueue_retry", *ids).count("retried."), 2)

    def test_counts_by_type_and_state(self) -> None:
        ids = [enqueue("mail"), *(enqueue("remind", delay="30 days") for _ in range(2)), enqueue("remind")]
        refused = end(enqueue("done"), "complete(id, lease_number)")
        self.assert_announced("cancel", [*ids, refused], "remind: 2 scheduled, 1 ready", "mail: 1 ready")
        self.assertNotIn("done: 1", text(self.act("cancel", *ids, refused)))

    def test_the_command_warns_first_and_keeps_its_output(self) -> None:
        old, _ = replaced()
        statuses = []

        class Errors(StringIO):
            def write(self, message: str) -> int:
                statuses.append(status(old))
                return super().write(message)

        self.assertEqual(manage("pgqueue_retry", "--dry-run", old), f"{old}: would be retried.\n")
        self.assertEqual(manage("pgqueue_retry", old, stderr=Errors()), f"{old}: retried.\n")
        self.assertEqual((statuses, status(old)), (["DISCARDED"], "READY"))
        self.assertRaisesMessage(CommandError, "1 task(s) could not", manage, "pgqueue_retry", "--dry-run", old)

    def test_a_change_after_the_preview_is_refused(self) -> None:
        broken, kept = end(enqueue()), end(enqueue())
        page = self.act("retry_all", broken, kept)
        copy(broken)
        self.assertIn(f"Task {broken}: Its arguments have changed, or it has a new warning", text(self.confirm(page)))
        waiting = enqueue("price", payload=10, active_key="k", on_duplicate="LATEST")
        page = self.act("cancel", waiting)
        enqueue("price", payload=12, active_key="k", on_duplicate="LATEST")
        self.confirm(page)
        self.assertEqual(list(map(status, (broken, kept, waiting))), ["FAILED", "READY", "READY"])

    def test_a_warning_that_goes_or_names_another_task_is_no_change(self) -> None:
        broken, holder = end(enqueue(active_key="k")), enqueue(active_key="k")
        page = self.act("retry_all", broken)
        self.assertIn(holder, text(page))
        end(holder, SUCCEED)
        enqueue(active_key="k")
        self.assertIn("1 task retried", text(self.confirm(page)))

        first, second = batch(item("a", sequence_key="s"), item("b", sequence_key="s", delay="1 hour"))
        page = self.act("run", second)
        end(first, SUCCEED)
        self.assertIn("1 task made due", text(self.confirm(page)))

    def test_retry_keeps_the_order_with_a_task_that_is_left_out(self) -> None:
        ids = batch(*[item(sequence_key="a")] * 3)
        manage("pgqueue_cancel", *ids[1:])
        manage("pgqueue_retry", ids[2])
        done = self.confirm(self.act("retry", *ids[1:]))
        self.assertEqual([str(m) for m in done.context["messages"]], ["1 task retried."])
        self.assertEqual(line("a"), ids)

    def test_retry_orders_the_selected_tasks_that_returned_earlier(self) -> None:
        sequences = {key: batch(*[item(sequence_key=key)] * 5) for key in "ab"}
        for ids in sequences.values():
            manage("pgqueue_cancel", *ids[1:])
            manage("pgqueue_retry", ids[4])
            manage("pgqueue_retry", ids[1])
        self.confirm(self.act("retry", *sequences["a"][1:], *sequences["b"][1:]))
        self.assertEqual({key: line(key) for key in sequences}, sequences)

    def test_retry_orders_a_sequence_whose_selected_tasks_have_all_returned(self) -> None:
        failed = end(enqueue())
        ids = batch(*[item(sequence_key="a")] * 3)
        manage("pgqueue_cancel", *ids[1:])
        manage("pgqueue_retry", ids[2])
        manage("pgqueue_retry", ids[1])
        self.confirm(self.act("retry", *ids[1:], failed))
        self.assertEqual(line("a"), ids)

    def test_expired(self) -> None:
        late, fine = expire(end(enqueue())), end(enqueue())
        self.assert_not_offered("retry", late, "Its expiry has passed")
        self.assert_announced("retry", [late, fine], "Its expiry has passed")
        page = self.act("retry", late, fine)
        self.assertIn("Retry: 1 task ", text(page))
        self.assertEqual([str(m) for m in self.confirm(page).context["messages"]], ["1 task retried."])
        self.assert_not_offered("run", expire(enqueue("later", delay="1 hour")), "Its expiry has passed")

    def test_failure_tasks(self) -> None:
        charge, refund = compensated()
        self.assert_announced("retry", [charge], "A retry discards its failure task")
        self.assert_announced("cancel", [refund], f"It handles the failure of {charge}")
        start("refund")
        self.assert_not_offered("retry", charge, "Its failure task is running")
        end(refund)
        self.assert_not_offered("retry", charge, "Its failure task has started")

        charge, refund = compensated()
        manage("pgqueue_retry", charge)
        self.assert_not_offered("retry", refund, "It is a failure task that was withdrawn")
        self.assert_announced("cancel", [charge], "Failure tasks will be enqueued: refund (1)")

    def test_dependent_tasks(self) -> None:
        member, _, report, mail = batch(
            item(sequence_key="a"),
            item("next", sequence_key="a"),
            item("report", after=[1], sequence_key="b"),
            item("mail", after=[3]),
        )
        self.assert_announced(
            "cancel",
            [member],
            "Dependent tasks will be discarded: mail (1), report (1)",
            "will halt their sequences: report (1)",
            "may start: next (1)",
        )
        end(member)
        self.assert_announced("retry", [member], "will run again: mail (1), report (1)")
        self.assert_announced("retry", [report], "unless you also retry the members of their group: report (1)")
        self.assertNotIn("unless", text(self.act("retry", member, report)))
        self.assertContains(self.detail(report), 'value="cancel"')  # it halts its sequence
        self.assert_not_offered("cancel", mail, "It is DISCARDED")
        self.assertEqual(manage("pgqueue_retry", member, report, mail).count("retried."), 3)

    def test_suspended_tasks(self) -> None:
        waiting = suspend(enqueue(), "await_signal(id, lease_number, 'paid', '1 hour')")
        self.assert_not_offered("run", waiting, "It waits for the signal")
        sleeper = suspend(enqueue(), "sleep(id, lease_number, 'nap', '1 hour')")
        self.assertIn("1 task made due", text(self.confirm(self.act("run", sleeper))))
        parent = enqueue("parent")
        end(parent, """spawn_children(id, lease_number, 'parts', '[{"task_name": "part"}]')""")
        suspend(parent, "await_children(id, lease_number, 'wait', 'parts', '1 hour')")
        self.assert_not_offered("run", parent, "It waits for the children")
        self.assert_announced("cancel", self.listed(name="part"), "will see a discarded child: parent (1)")

    def test_select_all(self) -> None:
        ids, spared = batch(*[item()] * 52), enqueue("other")
        url = f"{TASKS}?name=job"
        self.assertIn("Select all 52 tasks", text(self.client.get(url)))
        with self.settings(DATA_UPLOAD_MAX_NUMBER_FIELDS=10):
            page = self.act("cancel", ids[-1], url=url, index=0, select_across=1)
            later = enqueue()
            self.assertIn("52 tasks cancelled", text(self.confirm(page)))
        self.assertCountEqual(self.listed(status="READY"), [spared, later])

    def test_confirmation_takes_only_the_searched_status(self) -> None:
        retried, other = end(enqueue()), end(enqueue())
        page = self.act("cancel", other, url=f"{TASKS}?status=FAILED", index=0, select_across=1)
        sql("select pgqueue.retry(%s::uuid)", retried)
        self.assertIn("no longer matches the search", text(self.confirm(page)))
        self.assertEqual((self.listed(status="READY"), self.listed(status="DISCARDED")), ([retried], [other]))

    def test_select_all_cancels_failure_tasks_only_by_name(self) -> None:
        (_, refund), other = compensated(), enqueue()
        self.confirm(self.act("cancel", other, url=f"{TASKS}?status=READY", index=0, select_across=1))
        self.assertEqual(self.listed(status="READY"), [refund])
        self.confirm(self.act("cancel", refund, url=f"{TASKS}?name=refund", index=0, select_across=1))
        self.assertEqual(self.listed(status="READY"), [])


class Order(TestCase):
    def test_unrelated_tasks_share_a_call(self) -> None:
        ids, calls = [end(enqueue(active_key=key)) for key in "ab"] + [enqueue(active_key="c")], []

        def watch(execute: Any, statement: str, *rest: Any) -> Any:
            calls.extend(re.findall(r"pgqueue\.((?:cancel|discard|retry)\w*)\(", statement))
            return execute(statement, *rest)

        with connection.execute_wrapper(watch):
            manage("pgqueue_cancel", *ids)
            self.assertEqual(set(map(status, ids)), {"DISCARDED"})
            manage("pgqueue_retry", "--skip-duplicates", *ids)
        self.assertEqual((calls, set(map(status, ids))), (["discard_many", "discard_many", "retry_many"], {"READY"}))
        actions = sql("select jsonb_object_agg(action, count)::text from pgqueue.list_audit()")
        self.assertEqual(json.loads(actions), {"cancel": 1, "discard": 2, "retry": 3})

    def test_retry_skips_what_has_been_done_since_the_check(self) -> None:
        ids = [end(enqueue(active_key="a")), end(enqueue(active_key="b", sequence_key="s"))]
        action = RetryExceptDuplicates(get_backend("default"), ids)
        self.assertEqual(action.refusals, {})
        for key in "ab":
            end(enqueue(active_key=key), SUCCEED)
        self.assertEqual([outcome.done for outcome in action.perform("ada", "")], [False, False])

    def test_cancel_releases_no_selected_task(self) -> None:
        head, *behind = batch(*[item(sequence_key="a")] * 3)
        holder = enqueue("latest", active_key="k", on_duplicate="LATEST", max_attempts=2)
        start("latest")
        behind.append(enqueue("latest", active_key="k", on_duplicate="LATEST"))
        ids, startable = [head, holder, *behind], []
        count = """select count(*) from pgqueue.task_view
            where id = any(%s::uuid[]) and status = 'READY' and waits_for is null"""

        def watch(execute: Any, statement: str, params: Any, *rest: Any) -> Any:
            if "pgqueue.cancel" in statement:
                startable.append(sql(count, behind))
            return execute(statement, params, *rest)

        with connection.execute_wrapper(watch):
            output = manage("pgqueue_cancel", *ids)
        self.assertEqual(startable, [0] * 5)
        self.assertEqual(
            [row.partition(".")[0] for row in output.splitlines()], [f"{i}: cancelled" for i in sorted(ids)]
        )

    def test_retry_starts_no_task_before_its_turn(self) -> None:
        ids, firsts = batch(*[item(sequence_key="a")] * 3), set()
        ids[0] = copy(ids[0], discard=True)  # the first task now has the newest ID
        manage("pgqueue_cancel", *ids)

        def watch(execute: Any, statement: str, *rest: Any) -> Any:
            if "pgqueue.retry" in statement:
                firsts.update(line("a")[:1])
            return execute(statement, *rest)

        with connection.execute_wrapper(watch):
            manage("pgqueue_retry", *ids)
        self.assertEqual((firsts, line("a")), ({ids[0]}, ids))

    def test_an_error_hides_no_committed_change(self) -> None:
        first, second = sorted(enqueue(sequence_key="a") for _ in range(2))
        out, calls = StringIO(), []

        def interrupt(execute: Any, statement: str, *rest: Any) -> Any:
            calls.append("pgqueue.cancel" in statement)
            if sum(calls) == 2:
                raise KeyboardInterrupt
            return execute(statement, *rest)

        last = line("a")[-1]
        with connection.execute_wrapper(interrupt), self.assertRaises(KeyboardInterrupt):
            call_command("pgqueue_cancel", first, second, stdout=out)
        self.assertEqual(out.getvalue(), f"{last}: cancelled.\n")

    def test_retry_gives_the_order_of_passing_all_tasks_to_each_call(self) -> None:
        for seed in range(SEEDS):
            with self.subTest(seed=seed), transaction.atomic():
                selected = self.damaged_sequences(random.Random(seed))
                with transaction.atomic():
                    for task_id in sorted(selected):
                        if status(task_id) != "READY":
                            sql("select pgqueue.retry(%s, keep_order_with => %s::uuid[])::text", task_id, selected)
                    expected = line("a"), line("b")
                    transaction.set_rollback(True)
                manage("pgqueue_retry", *selected)
                self.assertEqual((line("a"), line("b")), expected)
                transaction.set_rollback(True)

    def test_retry_keeps_the_order_of_tasks_that_move_ahead_of_a_dependent_one(self) -> None:
        ids = batch(item(sequence_key="a"), item(sequence_key="a"), item(sequence_key="a", after=[2]))
        for task_id in ids[:2]:
            sql("select pgqueue.cancel(%s)::text", task_id)
        manage("pgqueue_retry", *ids[:2])
        self.assertEqual(line("a"), ids)

    def damaged_sequences(self, rand: random.Random) -> list[str]:
        """Returns tasks that have left their sequences, halt them, or were discarded because of a member."""
        items = [
            item(sequence_key=rand.choice("ab"), continue_sequence=rand.random() < 0.5)
            | ({"after": [rand.choice((1, 2))]} if rand.random() < 0.3 else {})
            for _ in range(14)
        ]
        ids = batch(item("first"), item("second"), *items)
        members, ids = ids[:2], ids[2:]
        for task_id in rand.sample(ids, 7):
            sql("select pgqueue.cancel(%s)::text", task_id)
        for member in members:
            end(member)
        sql("""select count(pgqueue.fail(id, lease_number, 'down'))
            from pgqueue.claim(pgqueue.open_lease('w'), '{job}', 2)""")
        return members + [task_id for task_id in ids if status(task_id) != "READY"]

    def test_retry_reads_as_much_per_task_at_any_size(self) -> None:
        def reads(size: int) -> float:
            """All tasks but the last have left their sequence, and must move ahead of that one, which halts it."""
            ids = batch(*[item(f"job{size}", sequence_key=f"s{size}")] * size)
            manage("pgqueue_cancel", *ids[:-1])
            end(ids[-1])
            scans = "select sum(idx_scan)::integer from pg_stat_xact_all_tables where schemaname = 'pgqueue'"
            before = sql(scans)
            manage("pgqueue_retry", *ids)
            after = sql(scans)
            self.assertEqual(line(f"s{size}"), ids)
            return (after - before) / size

        self.assertLess(reads(60), 1.25 * reads(15))
