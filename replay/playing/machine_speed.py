"""Measure the speed of this machine with a fixed benchmark loop, so that latencies can be compared between machines."""

import time

import numpy as np

N_ROUNDS = 5
ARRAY_SIZE = 200_000


def measure_benchmark_s(rounds: int = N_ROUNDS) -> float:
    """Return the median time of a loop with typical work of payloads: arithmetic on arrays, a sort, some Python [s].

    It takes about 30 ms on one core of a typical CPU from 2024.
    """
    values = np.random.default_rng(1).standard_normal(ARRAY_SIZE)
    durations = []
    for _ in range(rounds):
        begin = time.perf_counter()
        work = values.copy()
        for _ in range(3):
            work = np.sqrt(np.abs(work) + 1.0) - work.mean()
        work.sort()
        total = 0
        for number in range(100_000):
            total += number & 7
        durations.append(time.perf_counter() - begin)
    return float(np.median(durations))
