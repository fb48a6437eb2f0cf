"""The leader service that repeats the work whose inputs have changed, and enqueues the afterburners."""
