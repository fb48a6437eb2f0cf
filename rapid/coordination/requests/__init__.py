"""Requests for work that scripts and users submit, and their answers."""
