from argparse import ArgumentParser

from django.core.management.base import BaseCommand

from ...subscriptions import subscribe


class Command(BaseCommand):
    help = "Subscribes an address, and prints the ID of the task that will welcome it."

    def add_arguments(self, parser: ArgumentParser) -> None:
        parser.add_argument("email")

    def handle(self, email: str, **options: object) -> None:
        self.stdout.write(subscribe(email).id)
