"""Everything that the worker changes in the classes and objects of other libraries.

names.py lists what it relies on, and clients/README.md gives the purpose and the test of each patch.
"""
