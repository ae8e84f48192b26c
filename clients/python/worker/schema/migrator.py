"""Takes the steps of "How `Migrate` upgrades" in sql/README.md."""

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from .locks import migration_lock, retry_when_blocked
from .plan import functions, plan
from .session import PRELUDE, Connect, MigrationError, Notify, Session, literal
from .sources import Step, function_file, newest_version, render
from .state import State, check_compatible, check_complete, missing_functions
from .timeouts import POOLER_ADVICE, TIMED_OUT, migration_session, without_session_timeouts

CREATE_SCHEMA = "if to_regnamespace('pgqueue') is null then create schema pgqueue; end if;"
RAISED_EXCEPTION = "P0001"
NOTES = "coalesce(current_setting('pgqueue.upgrade_notes', true), '')"


def migrate(connect: Connect, notify: Notify) -> int:
    """Installs or upgrades the schema while the queue is in use, and returns its version.

    It is idempotent and safe to run concurrently, and leaves a newer schema unchanged. connect is called a second time
    behind a pooler. notify gets messages for the operator, such as the sessions that block the upgrade.
    """
    with connect() as raw:
        session = migration_session(raw)
        migrator = Migrator(session, notify)
        migrator.commit(block(render("check server")))
        found = State.read(session)
        if found.version == newest_version():
            migrator.commit(render("remove abandoned barrier"))
        if found.needs_work() or missing_functions(session, found):
            with without_session_timeouts(session), migration_lock(session, connect, notify):
                migrator.reinstall_functions()
                found = State.read(session)
                if found.needs_work():
                    migrator.run(found)
        if found.version > newest_version():
            check_compatible(session, found.version)
            return found.version
        check_complete(session)
        migrator.commit(render("report replication", start=found.version, version=newest_version()))
        return newest_version()


def read_state(connect: Connect) -> State:
    with connect() as raw:
        return State.read(Session(raw))


def block(statements: str) -> str:
    return f"do $migration$ begin {PRELUDE}{statements}\nend $migration$"


def names(steps: list[Step]) -> str:
    return ", ".join(step["Function"].removeprefix("_after_") for step in steps)


class Migrator:
    def __init__(self, session: Session, notify: Notify) -> None:
        self._session, self._notify = session, notify

    def run(self, found: State) -> None:
        """The caller holds the migration lock."""
        if found.version < newest_version():
            self.commit(block(render("no extension")))
        self.commit(block(render("owner")))
        if found.version == 0:
            self.commit(block(CREATE_SCHEMA))
            self.commit(render("version table"))
            self._apply(0)
        elif found.version < newest_version():
            self._upgrade(found.version)
        elif not found.consistent:
            self.commit(render("repair version", version=found.version))
        if warning := found.mismatch():
            self._notify(warning)
        upgraded = State.read(self._session)
        self._finish(upgraded.pending())
        if left := found.pending():
            self._notify(f"finished the steps that an earlier migration had left: {names(left)}")
        if upgraded.retired:
            self.commit(render("await transactions"))
            self.commit(render("drop retired"))

    def reinstall_functions(self) -> None:
        """See sql/reinstall.go. The caller holds the migration lock."""
        if not (missing := missing_functions(self._session, State.read(self._session))):
            return
        check_complete(self._session)
        try:
            self.commit(render("check reinstall", start=newest_version()))
        except MigrationError as error:
            if error.code != RAISED_EXCEPTION:
                raise
            self._notify(f"the functions {missing} are missing, and cannot be installed: {error}")
            return
        with self._barrier():
            self.commit(render("close barrier"), block(functions(upgrade=True)))
        self._notify(f"installed all functions again, because these were missing: {missing}")

    def commit(self, *statements: str) -> None:
        """Runs one transaction, and then passes on the notes that it left for the operator."""
        self._transact(*statements, f"select {NOTES}")

    def _transact(self, *statements: str) -> Any:
        """The last statement selects NOTES as its last column. Returns its first column."""
        row = retry_when_blocked(self._session, self._notify, lambda: self._session.transact(*statements))
        for note in row[-1].splitlines():
            self._notify(note.strip())
        return row[0]

    def _apply(self, start: int) -> None:
        begin, *migrations = plan(start)
        try:
            self.commit(begin, *map(block, migrations))
        except MigrationError as error:
            if file := function_file(error.sql):
                error.args = (f"{error}\nin functions/{file}",)
            raise

    def _upgrade(self, start: int) -> None:
        self.commit(render("check upgrade", start=start))
        with self._barrier():
            self._apply(start)

    @contextmanager
    def _barrier(self) -> Iterator[None]:
        self.commit(render("add barrier"))
        self.commit(render("await transactions"))
        try:
            yield
        except BaseException:
            if not self._session.raw.closed:  # a barrier that stays blocks nothing, and the next run removes it
                self._session.transact(render("remove barrier"))
            raise

    def _finish(self, steps: list[Step]) -> None:
        for i, step in enumerate(steps):
            try:
                self._run_step(step)
            except MigrationError as error:
                self._notify(f"the queue can be used, but migrate again to finish these steps: {names(steps[i:])}")
                # psycopg2 has no code for an error that ends the session, as transaction_timeout does.
                if self._session.pooled and error.code in (*TIMED_OUT, None):
                    self._notify(POOLER_ADVICE)
                message = f"the schema is upgraded, but step {step['Function']} is unfinished, so migrate again"
                raise MigrationError(f"{message}: {error}", error.code) from error

    def _run_step(self, step: Step) -> None:
        """A step is unfinished while its function exists."""
        function = "pgqueue." + step["Function"]
        if step["Index"]:
            self.commit(render("announce wait"))
            retry_when_blocked(self._session, self._notify, lambda: self._build_index(step))
        else:
            self._repair(function)
        self.commit(f"drop function {function}")

    def _build_index(self, step: Step) -> None:
        self._session.query(f"drop index concurrently if exists pgqueue.{step['Index']}")  # an interrupted build's
        self._session.query(f"create index concurrently {step['Index']} {step['Text']}")

    def _repair(self, function: str) -> None:
        timeout = "set local lock_timeout = '500ms'"  # below deadlock_timeout, so the application wins a deadlock
        position = None
        while True:
            position = self._transact(timeout, f"select p::text, {NOTES} from {function}({literal(position)}::jsonb) p")
            if position is None:
                return
