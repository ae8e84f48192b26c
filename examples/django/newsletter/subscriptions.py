from django.db import transaction
from django.tasks import TaskResult

from .models import Subscriber
from .tasks import welcome


def subscribe(email: str) -> TaskResult:
    """Stores a subscriber and enqueues the welcome mail: both or neither. Call it from a view or a command."""
    with transaction.atomic():
        subscriber, _ = Subscriber.objects.get_or_create(email=email)
        return welcome.enqueue(subscriber.pk)  # no on_commit: workers see the task when the transaction commits
