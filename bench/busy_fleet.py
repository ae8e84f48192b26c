"""A worker of the workload busy-fleet. Its argument is the number of slots."""

import logging
import os
import sys
import time

from worker import Config, Task, Worker


def sleep(task: Task) -> None:
    time.sleep(task.payload["ms"] / 1000)


logging.basicConfig(level=logging.ERROR)
config = Config(os.environ["DATABASE_URL"], ["default"], concurrency=int(sys.argv[1]), driver="psycopg2")
Worker(config, {"task": sleep}).main()
