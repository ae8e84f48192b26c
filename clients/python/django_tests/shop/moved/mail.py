from api import task


@task
def remind() -> str:
    return "sent"
