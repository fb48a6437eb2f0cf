"""The journal of people's changes: notes, grades, flags, limits, exclusions and forgotten fields.

A change is one transaction. It records the former values of the rows that it touches, and is undone from these.
"""
