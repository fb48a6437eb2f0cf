"""The verdict on an exposure: whether it is good, why not, and what to do.

`payloads.verdict.judge` runs four steps:

1. `payloads.verdict.features` reduces the detectors' results to one record of numbers with uncertainties.
2. `payloads.verdict.baselines` learns the usual value and scatter of these numbers from earlier records.
3. `payloads.verdict.limits` compares them with the requirements, which gives the grade.
4. `payloads.verdict.diagnose` applies the table in `payloads.verdict.causes`.

`payloads.verdict.decide` then ranks the causes and writes the sentences.
"""
