"""Import measurements without pixels, and judge them: the work of `rapid import`.

`files` and adapters read tables, whose columns `quantities` interprets. `visits` joins their rows and converts the units.
`nights` judges and stores the visits, and `report` compares the verdicts with a list of rejected visits.
"""
