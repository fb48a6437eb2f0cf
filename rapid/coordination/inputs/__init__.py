"""The comparison of the inputs that a stored result has recorded with those that it would get now."""
