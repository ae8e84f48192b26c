"""A module without tasks, which no worker may import."""


def main() -> None:
    pass


alias = main
