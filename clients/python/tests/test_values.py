"""Tests that JSON keeps every number."""

import copy
import json
import pickle
import random
import unittest
from decimal import Decimal
from http import HTTPStatus

from worker import InvalidArgumentError
from worker.arguments import as_json
from worker.values import dumps, loads


class Values(unittest.TestCase):
    def test_numbers_survive(self):
        rng = random.Random(1)
        texts = [f"{rng.getrandbits(rng.randrange(90))}.{rng.getrandbits(rng.randrange(90))}" for _ in range(2000)]
        for text in [*texts, "1.0", "-" + "9" * 5000, "9" * 400 + ".5", "0." + "0" * 400 + "1", f"{10**23}.0"]:
            value = pickle.loads(pickle.dumps(copy.deepcopy(loads(text))))
            self.assertIsInstance(value, float if "." in text else int)
            self.assertEqual(Decimal(dumps(value)), Decimal(text))
            if "." in text:
                self.assertEqual(Decimal(str(value)), Decimal(text))
        self.assertIs(type(loads("19.900000000000000000")), float)
        self.assertEqual(dumps([1e16, Decimal("19.90")]), "[10000000000000000.0, 19.90]")

    def test_other_values_are_encoded_as_by_json(self):
        shared = [1]
        value = {'é"\n': (True, None, -1.5e-9, HTTPStatus.OK), 2: {}, None: [shared, shared], 1e20: [], False: ""}
        self.assertEqual(dumps(value), json.dumps(value, ensure_ascii=False))

    def test_rejections(self):
        circle = {}
        circle["self"] = [circle]
        for value in circle, {(1,): 1}, b"", Decimal("NaN"), Decimal("1e131072"), Decimal("1e-16384"), float("inf"):
            with self.subTest(value), self.assertRaises(InvalidArgumentError):
                as_json("value", value)
