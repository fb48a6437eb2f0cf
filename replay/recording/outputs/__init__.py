"""Record what leaves the system. The real publish role runs, and all of its destinations are recorders."""
