"""The classes with which a Butler reads our files. Repositories store their import path, so it must not change."""
