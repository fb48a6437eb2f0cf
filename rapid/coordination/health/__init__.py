"""Whether the work advances: the reports of the stages in Redis, and the findings that follow from them."""
