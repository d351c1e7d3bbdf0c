"""Generators of statements for the statement fuzzer, the differential tests, and the tests of limits."""
