"""Uses of current_task() for mypy, which fails if a line with `type: ignore` has no such error. They never run."""

from worker import AsyncSteps, AsyncTask, Request, Steps, Task
from worker.django import current_task


def function() -> tuple[Task, Steps]:
    task = current_task()
    task.check()
    task.sleep(1)
    task.set_progress(task.get_progress())
    task.report_usage({"api": task.attempt})
    task.steps.run("mail", lambda key: key.upper())
    task.steps.transaction("write", lambda db: db.execute("select"))
    task.steps.sleep("pause", 1)
    task.steps.await_signal("paid", 1)
    name, _ = task.steps.await_any_signal("reply", 1, ["yes", "no"])
    task.steps.spawn("parts", [Request(name)]).await_all(1)
    with task.transaction() as db:
        task.complete(db)
    return task, task.steps


async def coroutine() -> tuple[AsyncTask, AsyncSteps]:
    task = current_task()
    task.check()
    await task.set_progress(await task.get_progress())
    await task.report_usage({"api": task.attempt})
    await task.steps.run("mail", lambda key: key.upper())
    await task.steps.transaction("write", lambda db: db.run_sync(print))
    await task.steps.sleep("pause", 1)
    await task.steps.await_signal("paid", 1)
    name, _ = await task.steps.await_any_signal("reply", 1, ["yes", "no"])
    await (await task.steps.spawn("parts", [Request(name)])).await_all(1)
    async with task.transaction() as db:
        await task.complete(db)
    return task, task.steps


def under_any_backend() -> int:
    task = current_task()
    return 0 if task is None else task.attempt


def mistakes() -> None:
    current_task().stpes.run("mail", print)  # type: ignore[union-attr]
    current_task().steps.rnu("mail", print)  # type: ignore[union-attr]
    current_task().steps.sleep(60)  # type: ignore[call-arg, arg-type]
    current_task().attempt.upper()  # type: ignore[union-attr]
