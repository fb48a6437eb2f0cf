"""The verdict on an exposure: whether it is good, why not, and what to do.

`payloads.verdict.judge` runs these steps, each of which sees only the result of the one before:

1. `payloads.verdict.features` reduces the detectors' results to one record of numbers with uncertainties.
2. `payloads.verdict.table` holds the records of a night, and `payloads.verdict.peers` selects those to compare with.
3. `payloads.verdict.signals` compares them, through `payloads.verdict.estimators` and `payloads.verdict.baselines`.
4. `payloads.verdict.limits` grades the signals, and `payloads.verdict.rules` tests them for each cause.
5. `payloads.verdict.precedence` decides which causes are reported, and `payloads.verdict.decide` combines the grades.
6. `payloads.verdict.sentences` writes the messages of `payloads.verdict.causes`.
"""
