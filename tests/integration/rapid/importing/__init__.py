"""Tests of `rapid import`."""
