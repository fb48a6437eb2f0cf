"""Raws, results and calibs in a repository of the Butler, the observatory's data store. Needs the extra ``butler``."""
