"""What only the Rubin Observatory needs: the adapters for its Butler, ConsDB, RubinTV, Sasquatch, OCPS and active optics.

They are registered in ``pyproject.toml`` as those of another package would be, and no other module imports them. Each
folder's ``adapter.py`` has its settings and its duty. The science code is in `payloads`.
"""
