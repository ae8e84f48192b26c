"""Tests that JSON keeps every number."""

import copy
import json
import pickle
import random
import unittest
from collections import OrderedDict
from decimal import Decimal
from http import HTTPStatus

from worker import InvalidArgumentError
from worker.arguments import as_json
from worker.values import dumps, find_loss, loads, plain_json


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

    def test_plain_data_is_encoded_like_any_other(self):
        def value(depth):
            if not depth or rng.random() < 0.3:
                return rng.choice(scalars)
            items = [value(depth - 1) for _ in range(rng.randrange(3))]
            kind = rng.choice([list, tuple, dict, dict, OrderedDict])
            return kind(items if kind in (list, tuple) else ((rng.choice([1, "1", "é"]), item) for item in items))

        scalars = ['é"\\', None, True, -1, 2**64, 10**5000, 0.1, 9e15, 1e16, -1e16, loads("0." + "1" * 30), Decimal(1)]
        rng = random.Random(1)
        plain = [(data, text) for data in (value(3) for _ in range(2000)) if (text := plain_json(data))]
        self.assertGreater(len(plain), 500)
        for data, text in plain:
            self.assertEqual((dumps(data), dumps(data, exponents=True), find_loss(data)), (text, text, None))

    def test_text_that_cannot_be_stored(self):
        for text in "\0", "\\\0", "\\\\\0", "\\u0000\0", "é\ud800":
            for value in text, {text: 1}, [text, Decimal(1)]:
                self.assertRaisesRegex(InvalidArgumentError, "NUL or a lone surrogate", as_json, "value", value)
        for text in "\\u0000", "\\\\u0000", "é\U0001f600":
            self.assertEqual(json.loads(as_json("value", text)), text)
