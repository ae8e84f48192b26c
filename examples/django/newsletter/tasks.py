from django.core.mail import send_mail
from django.tasks import task
from pgqueue.django import unique

from .models import Subscriber


@unique
@task
def welcome(subscriber_id: int) -> None:
    """Sends the welcome mail. An error is retried, and a crash just after the sending can repeat the mail."""
    # @unique merges enqueues only while the task is pending. The column remembers the mail after that.
    subscriber = Subscriber.objects.filter(pk=subscriber_id, welcomed=False).first()
    if subscriber is None:
        return
    send_mail("Welcome", "Thank you for subscribing.", "news@example.com", [subscriber.email])
    subscriber.welcomed = True
    subscriber.save(update_fields=["welcomed"])
