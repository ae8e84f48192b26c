"""Tests that also run with the oldest libraries: Debian's psycopg2, Django and SQLAlchemy, without psycopg 3."""
