"""Recognizes SQL that ends a transaction. Inside a transaction block, only a top-level statement can do that."""

import re

KEYWORD = re.compile(r"\b(?:commit|end|rollback|abort|prepare)\b", re.IGNORECASE)  # spares most queries the scan
OPENING = re.compile(r"""--|/\*|['"]|(?<![\w$])(?:[eE]'|\$(?:[^\W\d]\w*)?\$)""")
ESCAPED_STRING = re.compile(r"\\.|''|'", re.DOTALL)
MARKS = {"--": re.compile(r"[\n\r]"), "/*": re.compile(r"/\*|\*/"), "e'": ESCAPED_STRING, "E'": ESCAPED_STRING}
ATOMIC_BODY = re.compile(r"\bbegin\s+atomic\b.*?;\s*end\b", re.IGNORECASE | re.DOTALL)
ENDING = re.compile(
    r"(?:^|;)\s*(?:commit|end|abort|prepare\s+transaction|rollback(?!\s+(?:(?:work|transaction)\s+)?to\b))\b",
    re.IGNORECASE,
)


def ends_transaction(sql: str) -> bool:
    return bool(KEYWORD.search(sql) and ENDING.search(ATOMIC_BODY.sub(" ", code_of(sql))))


def code_of(sql: str) -> str:
    """Replaces comments, strings and quoted names with spaces."""
    parts, position = [], 0
    while found := OPENING.search(sql, position):
        parts.append(sql[position : found.start()])
        position = skip(sql, found[0], found.end())
    return " ".join([*parts, sql[position:]])


def skip(sql: str, opening: str, start: int) -> int:
    """Returns the index after the comment, string or quoted name whose content begins at start."""
    if opening not in MARKS:
        end = sql.find(opening, start)
        return len(sql) if end < 0 else end + len(opening)
    depth = 1
    for mark in MARKS[opening].finditer(sql, start):
        if mark[0] == "/*":
            depth += 1
        elif mark[0] == "*/" or len(mark[0]) == 1:
            depth -= 1
        if not depth:
            return mark.end()
    return len(sql)
