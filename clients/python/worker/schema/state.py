"""Reads and checks the installed schema, as sql/version.go does."""

from dataclasses import dataclass

from .session import MigrationError, Session, literal
from .sources import Step, function_names, newest_version, render, steps, tables


@dataclass(frozen=True)
class State:
    version: int  # of the tables, or 0 if there are none
    unfinished: bool  # index builds or repairs are pending
    retired: bool  # objects that an upgrade has replaced are still there
    recorded: list[int]  # the rows of tern's version table, if this role may read them
    consistent: bool  # both version tables have the one row that they should
    steps: tuple[str, ...] = ()  # the functions of the unfinished steps

    @classmethod
    def read(cls, session: Session) -> "State":
        """Needs no privileges."""
        with session.transaction():
            _, readable = session.query(render("readable tables"))
            recorded, rows = [], 0
            if "schema_migration" in readable:
                recorded = session.value("select array(select version from pgqueue.schema_migration order by 1)")
            if "schema_compatibility" in readable:
                rows = session.value("select count(*) from pgqueue.schema_compatibility")
            query = render("state", version=newest_version()).replace("$1", f"array{recorded}")
            version, unfinished, retired = session.query(query)
        consistent = "schema_migration" not in readable or (recorded == [version] and rows == 1)
        return cls(version, bool(unfinished), retired, recorded, consistent, tuple(unfinished))

    def pending(self) -> list[Step]:
        """The unfinished steps, in the order in which they must run."""
        return [step for step in steps() if step["Function"] in self.steps]

    def needs_work(self) -> bool:
        if self.version == newest_version():
            return self.unfinished or self.retired or not self.consistent
        return self.version < newest_version()

    def mismatch(self) -> str | None:
        """A warning if the rows were copied from a database with another version."""
        other = next((version for version in self.recorded if version != self.version), None)
        if not self.version or other is None:
            return None
        return (
            f"This database had the tables of schema {self.version} with rows copied from schema {other}, which no "
            f"migration has converted. If they came from a data-only dump, restore it into schema {other} instead."
        )


def check_compatible(session: Session, version: int) -> None:
    [breaking] = session.transact(render("breaking version"))
    if breaking > newest_version():
        raise MigrationError(
            f"PQ010 schema too new: the database has version {version}, and version {breaking} of it needs a newer "
            f"pgqueue than this one ({newest_version()})",
            "PQ010",
        )


def missing_functions(session: Session, found: State) -> str:
    """Their names, separated by commas, if the database has the newest version."""
    if found.version != newest_version():
        return ""
    [missing] = session.transact(render("missing functions").replace("$1", literal("{" + function_names() + "}")))
    return str(missing)


def check_complete(session: Session) -> None:
    names = literal("{" + ",".join(tables()) + "}")
    missing, keyless, detached = session.transact(render("incomplete tables").replace("$1", names))
    if missing:
        raise MigrationError(f"schema pgqueue lacks the tables {missing}: restore it from a dump that has all of them")
    if keyless:
        raise MigrationError(
            f"tables such as pgqueue.{keyless} have no primary key: finish the restore, "
            "for example with pg_restore --section=post-data"
        )
    if detached:
        raise MigrationError(
            f"table pgqueue.{detached} is not attached to pgqueue.task: "
            "run the statement that pgqueue.diagnose() suggests"
        )
