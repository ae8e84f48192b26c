"""Tests the signals and exit of a worker's process."""

import os
import signal
import subprocess
import sys

from psycopg.conninfo import make_conninfo

from fixtures import PATIENCE, URL, Queue

PROGRAM = """
import atexit, concurrent.futures, multiprocessing, signal, subprocess, threading, time
from worker import Config, Worker

def pool(task):
    with multiprocessing.get_context("fork").Pool(2) as processes:
        processes.map_async(time.sleep, [600, 600])
        newborn = multiprocessing.get_context("fork").Process(target=time.sleep, args=[600])
        newborn.start()
        newborn.terminate()
        newborn.join()
    return newborn.exitcode

def spin(started):
    started.send(True)
    while True:
        pass

def busy(task):
    reader, writer = multiprocessing.Pipe()
    child = multiprocessing.get_context("fork").Process(target=spin, args=[writer])
    child.start()
    reader.recv()
    child.terminate()
    child.join(30)
    child.kill()
    return child.exitcode

def stuck(task):
    with concurrent.futures.ThreadPoolExecutor() as threads:
        threads.submit(subprocess.run, "echo started; sleep 600; true", shell=True)

def litter(task):
    threading.Thread(target=time.sleep, args=[600], daemon=False).start()

atexit.register(print, "atexit")
config = Config.from_env(["default"], exit_when_empty=True, grace=0.5, shutdown=600)
worker = Worker(config, {f.__name__: f for f in (pool, busy, stuck, litter)})
"""


class Process(Queue):
    def start(self, ending="worker.main()", **env):
        env = {**os.environ, "PGQUEUE_NAMESPACE": self.namespace, **env}
        pipes = {"stdout": subprocess.PIPE, "stderr": subprocess.STDOUT, "text": True}
        process = self.enterContext(subprocess.Popen([sys.executable, "-c", PROGRAM + ending], env=env, **pipes))
        self.addCleanup(process.kill)
        return process

    def ends(self, process, status, text=""):
        """The output ends only once every process that has inherited it is gone."""
        output = process.communicate(timeout=PATIENCE)[0]
        self.assertEqual(process.returncode, status, output)
        self.assertIn(text, output)

    def test_forked_processes_can_be_terminated(self):
        for ending in "worker.main()", "signal.signal(signal.SIGTERM, lambda *_: worker.stop()); worker.run()":
            for name in "busy", "pool":
                task_id = self.enqueue(name)
                self.ends(self.start(ending), 0, "atexit")
                self.assertEqual(self.result(task_id), -signal.SIGTERM, (name, ending))

    def test_stuck_handler(self):
        self.enqueue("stuck", timeout=1)
        self.ends(self.start(), 1, "stuck handlers")

    def test_second_signal(self):
        task_id = self.enqueue("stuck")
        process = self.start()
        self.assertEqual(process.stdout.readline(), "started\n")
        process.send_signal(signal.SIGINT)
        process.send_signal(signal.SIGTERM)
        self.ends(process, 0, "for 1 running task(s)\nhanded 1 unfinished task(s) back")
        self.assertEqual(
            self.value("select concat(status, attempt) from pgqueue.task where id = %s", task_id), "READY0"
        )

    def test_leftover_thread(self):
        self.enqueue("litter")
        self.ends(self.start(), 0)

    def test_missing_schema(self):
        name = "empty_" + self.namespace
        self.db.execute(f"create database {name} template template0")
        self.addCleanup(self.db.execute, f"drop database {name} with (force)")
        self.ends(self.start(DATABASE_URL=make_conninfo(URL, dbname=name)), 1, "run `python -m pgqueue.schema`")

    def test_failed_start(self):
        self.ends(self.start(DATABASE_URL="nonsense=1"), 1, "nonsense")
