"""Process files without a broker, with the code of the head, the workers and the gather; for `rapid judge`."""
